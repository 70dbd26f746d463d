// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>The rules that keep other calls from discarding a workspace.</summary>
internal static class WorkspaceRules
{
    public static readonly SpecRule TaskRemoval = new(
        "task-remove-workspace",
        SwarmErrorCode.FailedPrecondition,
        "task {0} belongs to a workspace. Suspend the sandbox to stop it, or remove the sandbox to delete its files"
    );
}
