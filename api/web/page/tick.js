// A worker's timer is not throttled in a hidden tab, where the page's own would fire once a minute.
setInterval(() => postMessage(0), 500)
