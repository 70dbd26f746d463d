// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Testing;

/// <summary>The kinds of results of a call.</summary>
[Flags]
internal enum CallEndKind
{
    None = 0,
    Succeeded = 1,
    Cancelled = 2,

    /// <summary>The work ended with an exit code other than 0.</summary>
    Exited = 4,
    AlreadyPrepared = 8,
    AlreadyStarted = 16,
    Closed = 32,
    Temporary = 64,
    Fatal = 128,

    /// <summary>An exception that is not part of the contract.</summary>
    Unexpected = 256,
}
