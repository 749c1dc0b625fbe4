package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/credentials/stscreds"
	"github.com/aws/aws-sdk-go-v2/feature/ec2/imds"
	"github.com/aws/aws-sdk-go-v2/service/sts"
)

// awsConfig takes the region and credentials from the URL, then environment variables, then the AWS tools' default
// locations.
func awsConfig(
	ctx context.Context, q url.Values, env *environment, endpoint bool, rt *transport,
) (cfg aws.Config, err error) {
	enabled := func(parameter, variable string) bool {
		v, _ := strconv.ParseBool(cmp.Or(q.Get(parameter), env.fromList(variable)))
		return v
	}
	// Bucket does its own retries, so rate_limiter_capacity, like hostname_immutable and awssdk, is accepted but has no
	// effect.
	if err := checkS3Query(q); err != nil {
		return cfg, problem(BadURL, err, "")
	}
	role := q.Get("role")
	sums := map[string]string{"request_checksum_calculation": "", "response_checksum_validation": ""}
	for name := range sums {
		sums[name] = strings.ToLower(cmp.Or(q.Get(name), env.get("AWS_"+strings.ToUpper(name))))
		if err := checkChecksumMode(name, sums[name]); err != nil {
			return cfg, problem(BadURL, err, "")
		}
	}
	anonymous, _ := strconv.ParseBool(q.Get("anonymous"))
	creds, err := awsIdentity(env, anonymous)
	if err != nil {
		return cfg, err
	}
	decoded := new(decodedFiles)
	defer decoded.close()
	if err := creds.decode(decoded); err != nil {
		return cfg, err
	}
	cfg, err = config.LoadDefaultConfig(ctx, func(l *config.LoadOptions) error {
		l.Region = cmp.Or(q.Get("region"), env.get("AWS_REGION", "AWS_DEFAULT_REGION"))
		l.SharedConfigProfile = cmp.Or(q.Get("profile"), creds.profile)
		l.SharedCredentialsFiles = creds.credentialsFiles
		l.SharedConfigFiles = creds.configFiles
		l.Credentials = creds.static
		l.HTTPClient = awshttp.NewBuildableClient().WithTransportOptions(rt.share) // for the default credentials
		if enabled("dualstack", "AWS_USE_DUALSTACK_ENDPOINT") {
			l.UseDualStackEndpoint = aws.DualStackEndpointStateEnabled
		}
		if enabled("fips", "AWS_USE_FIPS_ENDPOINT") {
			l.UseFIPSEndpoint = aws.FIPSEndpointStateEnabled
		}
		if enabled("", "AWS_EC2_METADATA_DISABLED") {
			l.EC2IMDSClientEnableState = imds.ClientDisabled
		}
		switch sum := sums["request_checksum_calculation"]; {
		case sum == "when_required", sum == "" && endpoint:
			l.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenRequired
		case sum == "when_supported":
			l.RequestChecksumCalculation = aws.RequestChecksumCalculationWhenSupported
		}
		switch sums["response_checksum_validation"] {
		case "when_required":
			l.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenRequired
		case "when_supported":
			l.ResponseChecksumValidation = aws.ResponseChecksumValidationWhenSupported
		}
		return nil
	})
	if err != nil {
		return cfg, err
	}
	if cfg.Region == "" {
		if !endpoint {
			return cfg, problem(Region, errors.New("no region is set"), "")
		}
		cfg.Region = "us-east-1"
	}
	cfg.HTTPClient = rt.client()
	cfg.Retryer = func() aws.Retryer { return aws.NopRetryer{} } // the Bucket retries
	newSTSClient := func() (*sts.Client, error) {
		stsURL := env.fromList("AWS_ENDPOINT_URL_STS", "AWS_ENDPOINT_URL")
		if err := checkEndpoint(stsURL); err != nil {
			return nil, problem(BadEnv, fmt.Errorf("AWS_ENDPOINT_URL_STS: %w", err), "")
		}
		return sts.NewFromConfig(cfg, func(s *sts.Options) {
			if stsURL != "" {
				s.BaseEndpoint = &stsURL
			}
		}), nil
	}
	if creds.tokenFile != "" {
		c, err := newSTSClient()
		if err != nil {
			return cfg, err
		}
		cfg.Credentials = aws.NewCredentialsCache(stscreds.NewWebIdentityRoleProvider(c, creds.role,
			identityTokenFile(creds.tokenFile),
			func(o *stscreds.WebIdentityRoleOptions) { o.RoleSessionName = creds.session }))
	}
	if role != "" {
		c, err := newSTSClient()
		if err != nil {
			return cfg, err
		}
		cfg.Credentials = aws.NewCredentialsCache(stscreds.NewAssumeRoleProvider(c, role))
	}
	return cfg, nil
}

// awsCredentials are the credentials specified in Options.Env. The zero value selects the default locations.
type awsCredentials struct {
	static aws.CredentialsProvider

	tokenFile, role, session string // a web identity

	profile                       string
	credentialsFiles, configFiles []string
}

// awsIdentity looks for credentials in the same order as the AWS tools. It uses the process's environment only if
// Options.Env specifies no credentials, because mixing the two would give an invalid identity.
func awsIdentity(env *environment, anonymous bool) (creds awsCredentials, err error) {
	if anonymous {
		return awsCredentials{static: aws.AnonymousCredentials{}}, nil
	}
	if id := env.fromList("AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY"); id != "" {
		secret := env.fromList("AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY")
		token := env.fromList("AWS_SESSION_TOKEN")
		return awsCredentials{static: credentials.NewStaticCredentialsProvider(id, secret, token)}, nil
	}
	if file := env.fromList("AWS_WEB_IDENTITY_TOKEN_FILE"); file != "" {
		creds = awsCredentials{
			tokenFile: file, role: env.fromList("AWS_ROLE_ARN"), session: env.fromList("AWS_ROLE_SESSION_NAME"),
		}
		if creds.role == "" {
			err = problem(Credentials, errors.New("AWS_WEB_IDENTITY_TOKEN_FILE is set without AWS_ROLE_ARN"), "")
		}
		return creds, err
	}
	if file := env.fromList("AWS_SHARED_CREDENTIALS_FILE"); file != "" {
		creds.credentialsFiles = []string{file}
	}
	if file := env.fromList("AWS_CONFIG_FILE"); file != "" {
		creds.configFiles = []string{file}
	}
	if len(creds.credentialsFiles)+len(creds.configFiles) == 0 {
		creds.profile = env.get("AWS_PROFILE", "AWS_DEFAULT_PROFILE")
		return creds, nil
	}
	// An explicit profile takes precedence over the keys and the profile in the process's environment.
	creds.profile = cmp.Or(env.fromList("AWS_PROFILE", "AWS_DEFAULT_PROFILE"), "default")
	return creds, nil
}
