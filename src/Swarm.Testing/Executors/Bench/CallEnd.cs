// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>The outcome of a task controller call.</summary>
internal readonly record struct CallEnd(CallEndKind Kind, Exception? Error = null)
{
    public static CallEnd Of(Task ended)
    {
        if (ended.IsCompletedSuccessfully)
        {
            return new CallEnd(CallEndKind.Succeeded);
        }

        if (ended.IsCanceled)
        {
            return new CallEnd(CallEndKind.Cancelled);
        }

        Exception error = ended.Exception!.InnerExceptions[0];
        return new CallEnd(KindOf(error), error);
    }

    public override string ToString() => Error is null ? Kind.ToString() : $"{Kind} ({Error.GetType().Name}: {Error.Message})";

    private static CallEndKind KindOf(Exception error) =>
        error switch
        {
            OperationCanceledException => CallEndKind.Cancelled,
            TaskExitException => CallEndKind.Exited,
            TaskControllerException { Kind: TaskControllerErrorKind.AlreadyPrepared } => CallEndKind.AlreadyPrepared,
            TaskControllerException { Kind: TaskControllerErrorKind.AlreadyStarted } => CallEndKind.AlreadyStarted,
            TaskControllerException { Kind: TaskControllerErrorKind.Closed } => CallEndKind.Closed,
            TaskControllerException { Kind: TaskControllerErrorKind.Temporary } => CallEndKind.Temporary,
            TaskControllerException or SwarmException => CallEndKind.Fatal,
            _ => CallEndKind.Unexpected,
        };
}

/// <summary>The possible outcomes of a task controller call.</summary>
[Flags]
internal enum CallEndKind
{
    None = 0,
    Succeeded = 1,
    Cancelled = 2,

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
