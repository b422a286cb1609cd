"""The outages and changes that can be recorded."""
from dataclasses import dataclass, field


@dataclass
class Scenario:
    """
    An action is "SECOND VERB WHO". WHO is L for the leader, F1, F2 and so on for the followers, or the name of a new server.
    The cluster is watched for `seconds` after second 0. Only Nomad has the settings in `timing`.
    """
    servers: int
    actions: str
    seconds: int = 70
    autopilot: dict = field(default_factory=dict)
    timing: dict = field(default_factory=dict)
    zones: str = ""

    def steps(self):
        return [(int(second), verb, "".join(who)) for second, verb, *who in map(str.split, self.actions.split(","))]

    def cuts(self):
        return "isolate" in self.actions


LEAVE = {"leave_on_terminate": True}

SCENARIOS = {
    "add-2-then-kill-2": Scenario(3, "0 add n4, 0 add n5, 5 kill L, 5 kill F1", 60),
    "add-server": Scenario(3, "0 add n4", 45),
    "add-slow-stabilization": Scenario(3, "25 add n4", 80, autopilot={"ServerStabilizationTime": "30s"}),
    "add-then-kill-leader": Scenario(3, "0 add n4, 3 kill L"),
    "back-after-removal": Scenario(3, "0 kill F1, 65 restart F1", 110),
    "back-at-33": Scenario(3, "0 kill F1, 33 restart F1"),
    "cleanup-off": Scenario(3, "0 kill F1", autopilot={"CleanupDeadServers": False}),
    "cleanup-off-back": Scenario(3, "0 kill F1, 60 restart F1", 85, autopilot={"CleanupDeadServers": False}),
    "kill-1-of-6": Scenario(6, "0 kill F1", 90),
    "kill-2-of-3-one-back": Scenario(3, "0 kill L, 0 kill F1, 20 restart F1", 100),
    "kill-2-of-5": Scenario(5, "0 kill F1, 0 kill F2", 90),
    "kill-2-of-6": Scenario(6, "0 kill F1, 0 kill F2", 110),
    "kill-2-then-1": Scenario(5, "0 kill F1, 0 kill F2, 25 kill F3"),
    "kill-3-of-7": Scenario(7, "0 kill F1, 0 kill F2, 0 kill F3", 100),
    "kill-follower": Scenario(3, "0 kill F1"),
    "kill-follower-mult3": Scenario(3, "0 kill F1", timing={"raft_multiplier": 3}),
    "kill-leader": Scenario(3, "0 kill L"),
    "kill-leader-and-follower-of-5": Scenario(5, "0 kill L, 0 kill F1", 90),
    "kill-leader-back": Scenario(3, "0 kill L, 15 restart L", 45),
    "kill-one-after-another": Scenario(5, "0 kill F1, 60 kill F2, 120 kill L", 185),
    "kill-then-add": Scenario(3, "0 kill F1, 5 add n4, 30 kill L", 80),
    "leader-cut-90": Scenario(3, "0 isolate L, 90 heal", 210),
    "min-quorum-3": Scenario(3, "0 kill F1", autopilot={"MinQuorum": 3}),
    "min-quorum-4-of-5": Scenario(5, "0 kill F1, 0 kill F2", 90, autopilot={"MinQuorum": 4}),
    "pause-follower": Scenario(3, "0 pause F1, 20 resume F1", 50),
    "pause-follower-long": Scenario(3, "0 pause F1, 65 resume F1", 125),
    "pause-leader": Scenario(3, "0 pause L, 25 resume L", 60),
    "power-failure": Scenario(3, "0 kill L, 0 kill F1, 0 kill F2, 20 restart F1, 20 restart F2", 80),
    "reboot-follower": Scenario(3, "0 kill F1, 25 restart F1", 60),
    "remove-dead": Scenario(5, "0 kill F1, 5 remove F1", 80),
    "remove-live": Scenario(3, "0 remove F1", 100),
    "replace-all-early": Scenario(3, "0 add n4, 0 add n5, 0 add n6, 30 kill L, 30 kill F1, 30 kill F2", 60),
    "stop-2-leave-of-3": Scenario(3, "0 stop F1, 10 stop L", 35, timing=LEAVE),
    "stop-follower-leave": Scenario(3, "0 stop F1, 20 restart F1", 55, timing=LEAVE),
    "stop-leader": Scenario(3, "0 stop L"),
    "stop-leader-leave": Scenario(3, "0 stop L", 30, timing=LEAVE),
    "stop-leader-mult5": Scenario(3, "0 stop L", 25, timing={"raft_multiplier": 5}),
    "trailing-50": Scenario(3, "0 kill F1", 60, autopilot={"MaxTrailingLogs": 50}),
    "two-servers": Scenario(2, "0 kill F1, 15 restart F1", 35),
    "wipe": Scenario(3, "0 kill F1, 0 wipe F1, 5 restart F1", 110),
    "zones": Scenario(5, "0 kill F1", 25, autopilot={"EnableRedundancyZones": True}, zones="abcab"),
}
