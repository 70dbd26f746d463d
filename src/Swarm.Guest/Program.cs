// SPDX-License-Identifier: Apache-2.0
using Swarm.Guest;

// "init" is process 1 of a run or sandbox. "serve" and "kill" are helpers that the engine executes in a service's container.
_ = LibC.prctl(LibC.PR_SET_DUMPABLE, 0);
_ = LibC.signal(LibC.SIGPIPE, LibC.SIG_IGN);
switch (args)
{
    case ["init"] when LibC.getpid() == 1:
        using (var session = new Session(new Workload(isInit: true)))
        {
            return session.Run();
        }

    case ["serve"]:
        using (var session = new Session(new Workload(isInit: false)))
        {
            return session.Run();
        }

    case ["kill", string marker, string signal]:
        ContainerProcesses.SignalMarked(marker, int.Parse(signal, null));
        return 0;
    default:
        _ = new Descriptor(2).Write("This program is started by the Swarm node that runs this container.\n"u8);
        return 2;
}
