jobs-help = The work that this node does in the background. A job that fails is tried again, and its error names the cause. For another node, run “estafette job list” there.
jobs-last-run = Last run
jobs-error = Error
jobs-state-idle = Waiting
jobs-state-running = Running
jobs-state-failing = Failing
jobs-state-standby = Runs on another node
jobs-state-finished = Finished
