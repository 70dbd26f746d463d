// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <content>The pull policy.</content>
public sealed partial class ContainerBuilder
{
    /// <summary>The container label in which <see cref="Pull"/> stores <c>always</c>, <c>missing</c> or <c>never</c>.</summary>
    public const string PullPolicyLabel = "swarm.ext.v1.pull-policy";

    /// <summary>Sets when nodes pull the image. Docker's own agents ignore this setting.</summary>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The policy is not defined.</exception>
    public ContainerBuilder Pull(PullPolicy policy)
    {
        _spec.Labels[PullPolicyLabel] = policy switch
        {
            PullPolicy.Always => "always",
            PullPolicy.Missing => "missing",
            PullPolicy.Never => "never",
            _ => throw new ArgumentOutOfRangeException(nameof(policy), policy, "Use Always, Missing or Never."),
        };
        return this;
    }
}
