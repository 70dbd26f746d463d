// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Thrown when a sandbox cannot be used because it failed to start, exited, was removed or was lost.</summary>
public sealed class SandboxStoppedException : SwarmException
{
    /// <summary>Creates an exception with a default message.</summary>
    public SandboxStoppedException()
        : this("the sandbox has stopped") { }

    /// <summary>Creates an exception with the code <see cref="SwarmErrorCode.FailedPrecondition"/>.</summary>
    /// <param name="message">The error message.</param>
    public SandboxStoppedException(string message)
        : base(SwarmErrorCode.FailedPrecondition, message) { }

    /// <summary>Creates an exception with a cause.</summary>
    /// <param name="message">The error message.</param>
    /// <param name="innerException">The cause.</param>
    public SandboxStoppedException(string message, Exception innerException)
        : base(SwarmErrorCode.FailedPrecondition, message, innerException) { }

    /// <summary>Gets why the sandbox stopped.</summary>
    public RunOutcome Outcome { get; init; }
}
