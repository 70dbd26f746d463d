// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Specs;

/// <content>Versions of secrets and configs, and moves to other nodes.</content>
public sealed partial class ServiceBuilder
{
    /// <summary>
    /// Updates the service when there is a new version of a secret that it uses. Otherwise the service keeps the version that it has.
    /// </summary>
    /// <param name="name">The name of the first version, for example <c>password</c>.</param>
    /// <param name="follow">False to keep the current version. Default: true.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ServiceBuilder FollowSecret(string name, bool follow = true) => Follow(ResourceType.Secret, name, follow);

    /// <summary>
    /// Updates the service when there is a new version of a config that it uses. Otherwise the service keeps the version that it has.
    /// </summary>
    /// <param name="name">The name of the first version, for example <c>nginx.conf</c>.</param>
    /// <param name="follow">False to keep the current version. Default: true.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ServiceBuilder FollowConfig(string name, bool follow = true) => Follow(ResourceType.Config, name, follow);

    /// <summary>
    /// Sets whether running tasks may move to another node when an operator requests equal nodes. A move starts the new task before the old
    /// task stops.
    /// </summary>
    /// <param name="allowed">
    /// True: always. False: never, for example if two tasks of a slot must not run at the same time. Null, which is the default: only if
    /// the tasks use no files of their nodes.
    /// </param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Rebalance(bool? allowed)
    {
        (_spec.Annotations ??= new Annotations()).Labels.Remove(RebalanceLabels.Service);
        return allowed is { } value ? Label(RebalanceLabels.Service, value ? RebalanceLabels.Always : RebalanceLabels.Never) : this;
    }

    private ServiceBuilder Follow(ResourceType type, string name, bool follow)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        (_spec.Annotations ??= new Annotations()).Labels.Remove(LatestVersions.GetLabel(type, name));
        return follow ? Label(LatestVersions.GetLabel(type, name), LatestVersions.Value) : this;
    }
}
