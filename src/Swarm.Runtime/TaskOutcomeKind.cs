// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>Specifies the result of a task operation.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum TaskOutcomeKind
{
    /// <summary>The operation succeeded or had already been performed.</summary>
    Succeeded,

    /// <summary>The workload exited with a nonzero code.</summary>
    Exited,

    /// <summary>The operation failed permanently.</summary>
    Failed,

    /// <summary>The operation failed with a transient error.</summary>
    Temporary,

    /// <summary>The operation was canceled, for example because the desired state changed.</summary>
    Canceled,
}
