// SPDX-License-Identifier: Apache-2.0
using Swarm.Guest;

// "init" is process 1 of a run or sandbox, and starts "work". The engine executes "lend" there, and the other helpers in a service.
// Only "dns" runs outside a container.
_ = LibC.prctl(LibC.PR_SET_DUMPABLE, 0);
_ = LibC.signal(LibC.SIGPIPE, LibC.SIG_IGN);
switch (args)
{
    case ["init"] when LibC.getpid() == 1:
        return Watchdog.Run();
    case [Watchdog.ChildArgument]:
        Watchdog.Connect();
        using (var session = new Session(new Workload(isInit: true)))
        {
            Watchdog.SendExitCode(session.Run());
            return 0;
        }

    case [GuestProtocol.Lend]:
        // Only a process with the guest's user and all of its capabilities can now open these streams.
        Account.Isolate(borrowedCapabilities: 0, isSealed: false);
        _ = LibC.prctl(LibC.PR_SET_DUMPABLE, 1);

        // With no events requested, the wait ends only when the node hangs up.
        EventLoop.WaitFor(new Descriptor(0), events: 0);
        EventLoop.Wait();
        return 0;
    case ["serve"]:
        using (var session = new Session(new Workload(isInit: false)))
        {
            return session.Run();
        }

    case ["kill", string marker, string signal]:
        ContainerProcesses.SignalMarked(marker, int.Parse(signal, null));
        return 0;
    case ["dns"]:
        StandbyDnsServers.Run();
        return 0;
    default:
        _ = new Descriptor(2).Write("This program is started by the Swarm node that runs this container.\n"u8);
        return 2;
}
