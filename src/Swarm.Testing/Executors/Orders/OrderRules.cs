// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// The contract of the eight calls as a table: when each call is allowed, which phase follows, and which result is expected. The work runs
/// until it is stopped.
/// </summary>
internal static class OrderRules
{
    private const CallEndKind Ended = CallEndKind.Succeeded | CallEndKind.Exited;

    /// <summary>Gets the allowed actions of a phase, always in the same order.</summary>
    public static IEnumerable<CallerAction> Allowed(Phase phase, bool adopts) =>
        Enum.GetValues<CallerAction>().Where(move => (move != CallerAction.Crash || adopts) && Expected(phase, move) != CallEndKind.None);

    /// <summary>Gets the expected results of an action. None if the action is not allowed. A wait for running work ends later.</summary>
    public static CallEndKind Expected(Phase phase, CallerAction move) =>
        (phase, move) switch
        {
            (_, CallerAction.Close or CallerAction.Crash) => CallEndKind.Succeeded,
            (Phase.Removed, _) => CallEndKind.None,
            (_, CallerAction.Remove) => CallEndKind.Succeeded,
            (Phase.Gone, _) => CallEndKind.None,
            (_, CallerAction.Update or CallerAction.Shutdown or CallerAction.Terminate) => CallEndKind.Succeeded,
            (Phase.New, CallerAction.Prepare) => CallEndKind.Succeeded,
            (Phase.Prepared or Phase.Running or Phase.Stopped, CallerAction.Prepare) => CallEndKind.AlreadyPrepared,
            (Phase.Prepared, CallerAction.Start) => CallEndKind.Succeeded,
            (Phase.Running or Phase.Stopped, CallerAction.Start) => CallEndKind.AlreadyStarted,
            (Phase.Running or Phase.Stopped, CallerAction.Wait) => Ended,
            _ => CallEndKind.None,
        };

    /// <summary>Gets the phase after an allowed action.</summary>
    public static Phase After(Phase phase, CallerAction move) =>
        move switch
        {
            CallerAction.Prepare when phase == Phase.New => Phase.Prepared,
            CallerAction.Start when phase == Phase.Prepared => Phase.Running,
            CallerAction.Shutdown or CallerAction.Terminate when phase == Phase.Running => Phase.Stopped,
            CallerAction.Shutdown or CallerAction.Terminate when phase is Phase.New or Phase.Prepared => Phase.Idle,
            CallerAction.Remove => Phase.Removed,
            CallerAction.Close or CallerAction.Crash when phase == Phase.Removed => Phase.Gone,
            _ => phase,
        };
}

/// <summary>The phase of a task, as its caller knows it.</summary>
internal enum Phase
{
    New,
    Prepared,
    Running,

    /// <summary>The task ran and was stopped.</summary>
    Stopped,

    /// <summary>The task was stopped before it ran. It will never run.</summary>
    Idle,
    Removed,

    /// <summary>
    /// The task was removed, but a new controller exists for it. This happens if an agent crashes before it stores the removal.
    /// </summary>
    Gone,
}

/// <summary>The actions of the caller of a controller.</summary>
internal enum CallerAction
{
    Update,
    Prepare,
    Start,
    Wait,
    Shutdown,
    Terminate,
    Remove,

    /// <summary>Close the controller, check that it is closed, and continue with a new one.</summary>
    Close,

    /// <summary>Simulate a crash and a restart of the agent.</summary>
    Crash,
}
