// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>The outcome of a task controller call.</summary>
internal readonly record struct CallOutcome(CallOutcomeKind Kind, Exception? Error = null)
{
    public static CallOutcome Of(Task ended)
    {
        if (ended.IsCompletedSuccessfully)
        {
            return new CallOutcome(CallOutcomeKind.Succeeded);
        }

        if (ended.IsCanceled)
        {
            return new CallOutcome(CallOutcomeKind.Canceled);
        }

        Exception error = ended.Exception!.InnerExceptions[0];
        return new CallOutcome(KindOf(error), error);
    }

    public override string ToString() => Error is null ? Kind.ToString() : $"{Kind} ({Error.GetType().Name}: {Error.Message})";

    private static CallOutcomeKind KindOf(Exception error) =>
        error switch
        {
            OperationCanceledException => CallOutcomeKind.Canceled,
            TaskExitException => CallOutcomeKind.Exited,
            TaskControllerException { Kind: TaskControllerErrorKind.AlreadyPrepared } => CallOutcomeKind.AlreadyPrepared,
            TaskControllerException { Kind: TaskControllerErrorKind.AlreadyStarted } => CallOutcomeKind.AlreadyStarted,
            TaskControllerException { Kind: TaskControllerErrorKind.Closed } => CallOutcomeKind.Closed,
            TaskControllerException { Kind: TaskControllerErrorKind.Temporary } => CallOutcomeKind.Temporary,
            TaskControllerException or SwarmException => CallOutcomeKind.Fatal,
            _ => CallOutcomeKind.Unexpected,
        };
}

/// <summary>The possible outcomes of a task controller call.</summary>
[Flags]
internal enum CallOutcomeKind
{
    None = 0,
    Succeeded = 1,
    Canceled = 2,

    /// <summary>The workload exited with a nonzero exit code.</summary>
    Exited = 4,
    AlreadyPrepared = 8,
    AlreadyStarted = 16,
    Closed = 32,
    Temporary = 64,
    Fatal = 128,

    /// <summary>An exception that is not part of the contract.</summary>
    Unexpected = 256,
}
