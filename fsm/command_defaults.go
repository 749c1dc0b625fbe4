package fsm

// These commands have gained no field since their kind was introduced.

func (AbandonAttempt) minVersion() uint32    { return 0 }
func (AdvanceOperation) minVersion() uint32  { return 0 }
func (BoundLostLog) minVersion() uint32      { return 0 }
func (ConfirmLog) minVersion() uint32        { return 0 }
func (ConfirmGeneration) minVersion() uint32 { return 0 }
func (EndHold) minVersion() uint32           { return 0 }
func (HoldCluster) minVersion() uint32       { return 0 }
func (CorrectTimes) minVersion() uint32      { return 0 }
func (DropBackup) minVersion() uint32        { return 0 }
func (EndMaintenance) minVersion() uint32    { return 0 }
func (EndTrial) minVersion() uint32          { return 0 }
func (ExpireBackup) minVersion() uint32      { return 0 }
func (ExpireTransaction) minVersion() uint32 { return 0 }
func (FailTrial) minVersion() uint32         { return 0 }
func (FenceHistory) minVersion() uint32      { return 0 }
func (ExplainOutage) minVersion() uint32     { return 0 }
func (ForgetItem) minVersion() uint32        { return 0 }
func (NoteCrash) minVersion() uint32         { return 0 }
func (NoteGap) minVersion() uint32           { return 0 }
func (NoteLeader) minVersion() uint32        { return 0 }
func (PlanHandoff) minVersion() uint32       { return 0 }
func (PutInvite) minVersion() uint32         { return 0 }
func (PutJobHost) minVersion() uint32        { return 0 }
func (PutRound) minVersion() uint32          { return 0 }
func (PutWorker) minVersion() uint32         { return 0 }
func (QueueJob) minVersion() uint32          { return 0 }
func (RemoveJob) minVersion() uint32         { return 0 }
func (RemovePlan) minVersion() uint32        { return 0 }
func (RemoveToken) minVersion() uint32       { return 0 }
func (RescheduleJob) minVersion() uint32     { return 0 }
func (ReschedulePlan) minVersion() uint32    { return 0 }
func (SetBackup) minVersion() uint32         { return 0 }
func (SetJob) minVersion() uint32            { return 0 }
func (SetPlan) minVersion() uint32           { return 0 }
func (SetSnapshotPause) minVersion() uint32  { return 0 }
func (SettleFiring) minVersion() uint32      { return 0 }
func (SettleWindow) minVersion() uint32      { return 0 }
func (StartAttempt) minVersion() uint32      { return 0 }
func (Transfer) minVersion() uint32          { return 0 }
func (StartNextStep) minVersion() uint32     { return 0 }
func (UseInvite) minVersion() uint32         { return 0 }
func (WithdrawJobFile) minVersion() uint32   { return 0 }

// These commands are encoded as they are.

func (c AdvanceOperation) clipped() Command  { return c }
func (c BoundLostLog) clipped() Command      { return c }
func (c AllowSigning) clipped() Command      { return c }
func (c CommitTransaction) clipped() Command { return c }
func (c ConfirmLog) clipped() Command        { return c }
func (c ConfirmGeneration) clipped() Command { return c }
func (c EndHold) clipped() Command           { return c }
func (c HoldCluster) clipped() Command       { return c }
func (c CorrectTimes) clipped() Command      { return c }
func (c DropBackup) clipped() Command        { return c }
func (c EndMaintenance) clipped() Command    { return c }
func (c EndTrial) clipped() Command          { return c }
func (c ExpireOperation) clipped() Command   { return c }
func (c ExpireTransaction) clipped() Command { return c }
func (c Extend) clipped() Command            { return c }
func (c FailTrial) clipped() Command         { return c }
func (c FenceHistory) clipped() Command      { return c }
func (c FillGap) clipped() Command           { return c }
func (c FinalizeUpgrade) clipped() Command   { return c }
func (c ForgetItem) clipped() Command        { return c }
func (c GrantHandoff) clipped() Command      { return c }
func (c NoteGap) clipped() Command           { return c }
func (c NoteLeader) clipped() Command        { return c }
func (c PatchCluster) clipped() Command      { return c }
func (c PlanHandoff) clipped() Command       { return c }
func (c PutBackup) clipped() Command         { return c }
func (c PutHome) clipped() Command           { return c }
func (c PutInvite) clipped() Command         { return c }
func (c PutJob) clipped() Command            { return c }
func (c PutMember) clipped() Command         { return c }
func (c PutPlan) clipped() Command           { return c }
func (c PutRound) clipped() Command          { return c }
func (c PutToken) clipped() Command          { return c }
func (c PutWindow) clipped() Command         { return c }
func (c PutWorker) clipped() Command         { return c }
func (c QueueJob) clipped() Command          { return c }
func (c Reclaim) clipped() Command           { return c }
func (c RemoveJob) clipped() Command         { return c }
func (c RemoveMember) clipped() Command      { return c }
func (c RemovePlan) clipped() Command        { return c }
func (c RemoveToken) clipped() Command       { return c }
func (c RescheduleJob) clipped() Command     { return c }
func (c ReschedulePlan) clipped() Command    { return c }
func (c SetBackup) clipped() Command         { return c }
func (c SetCluster) clipped() Command        { return c }
func (c SetJob) clipped() Command            { return c }
func (c SetMember) clipped() Command         { return c }
func (c SetPlan) clipped() Command           { return c }
func (c SetSnapshotPause) clipped() Command  { return c }
func (c SettleFiring) clipped() Command      { return c }
func (c SettleWindow) clipped() Command      { return c }
func (c StartAttempt) clipped() Command      { return c }
func (c StartOperation) clipped() Command    { return c }
func (c Transfer) clipped() Command          { return c }
func (c UseInvite) clipped() Command         { return c }
func (c WithdrawJobFile) clipped() Command   { return c }
