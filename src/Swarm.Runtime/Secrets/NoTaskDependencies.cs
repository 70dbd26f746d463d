// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Runtime;

/// <summary>An empty set of task dependencies, with no secrets or configs.</summary>
internal sealed class NoTaskDependencies : ITaskDependencies
{
    /// <inheritdoc/>
    public Secret? GetSecret(string id) => null;

    /// <inheritdoc/>
    public Config? GetConfig(string id) => null;
}
