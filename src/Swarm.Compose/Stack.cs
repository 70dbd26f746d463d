// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose;

/// <summary>
/// The desired state of an application: its services, networks, secrets and configs. Load one with <see cref="ComposeFile"/>. You can
/// modify the specs before deploying.
/// </summary>
public sealed class Stack
{
    internal Stack(string name) => Name = name;

    /// <summary>Gets the stack name, which prefixes most object names, as in <c>shop_web</c>.</summary>
    public string Name { get; }

    /// <summary>Gets the networks, excluding those that no service uses.</summary>
    public IReadOnlyList<NetworkSpec> Networks { get; internal init; } = [];

    /// <summary>Gets the secrets, with their data.</summary>
    public IReadOnlyList<SecretSpec> Secrets { get; internal init; } = [];

    /// <summary>Gets the configs, with their data.</summary>
    public IReadOnlyList<ConfigSpec> Configs { get; internal init; } = [];

    /// <summary>Gets the services in file order. They reference networks, secrets and configs by name rather than ID.</summary>
    public IReadOnlyList<ServiceSpec> Services { get; internal init; } = [];

    /// <summary>Gets the objects that must exist before the stack is deployed.</summary>
    internal IReadOnlyList<StackReference> External { get; init; } = [];

    /// <summary>
    /// Gets the names of all networks the file defines, including those no service uses, because standalone containers can attach to them.
    /// </summary>
    internal IReadOnlyList<string> DefinedNetworks { get; init; } = [];

    /// <summary>Gets warnings about settings that are ignored or may not behave as expected.</summary>
    public IReadOnlyList<StackWarning> Warnings { get; internal init; } = [];

    /// <summary>Creates a copy with the specified services.</summary>
    /// <returns>A shallow copy that shares the remaining specs.</returns>
    internal Stack WithServices(IReadOnlyList<ServiceSpec> services) =>
        new(Name)
        {
            Networks = Networks,
            Secrets = Secrets,
            Configs = Configs,
            Services = services,
            External = External,
            DefinedNetworks = DefinedNetworks,
            Warnings = Warnings,
        };
}
