// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>The kinds of results of an operation.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum TaskOutcomeKind
{
    /// <summary>The operation succeeded, or was already done before.</summary>
    Succeeded,

    /// <summary>The work ended with an exit code other than 0.</summary>
    Exited,

    /// <summary>The operation failed permanently.</summary>
    Failed,

    /// <summary>The operation failed temporarily.</summary>
    Temporary,

    /// <summary>The operation was cancelled, for example after a change of the desired state.</summary>
    Cancelled,
}
