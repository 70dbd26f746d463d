// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose;

/// <summary>
/// The desired state of an application: its services, and the networks, secrets and configs that belong to it. <see cref="ComposeFile"/>
/// creates it. A program can change the specs before it deploys the stack.
/// </summary>
public sealed class Stack
{
    internal Stack(string name) => Name = name;

    /// <summary>Gets the name. The names of most objects start with it, for example <c>shop_web</c>.</summary>
    public string Name { get; }

    /// <summary>Gets the networks. Networks that no service uses are missing.</summary>
    public IReadOnlyList<NetworkSpec> Networks { get; internal init; } = [];

    /// <summary>Gets the secrets, with their data.</summary>
    public IReadOnlyList<SecretSpec> Secrets { get; internal init; } = [];

    /// <summary>Gets the configs, with their data.</summary>
    public IReadOnlyList<ConfigSpec> Configs { get; internal init; } = [];

    /// <summary>Gets the services, in the order of the file. They have the names of networks, secrets and configs, not their ids.</summary>
    public IReadOnlyList<ServiceSpec> Services { get; internal init; } = [];

    /// <summary>Gets the objects that must exist before the stack is deployed.</summary>
    public IReadOnlyList<StackReference> External { get; internal init; } = [];

    /// <summary>Gets the names of all networks that the file defines. Users can attach containers to a network that no service uses.</summary>
    internal IReadOnlyList<string> DefinedNetworks { get; init; } = [];

    /// <summary>Gets the parts of the file that have no effect, or probably another effect than expected.</summary>
    public IReadOnlyList<StackWarning> Warnings { get; internal init; } = [];

    /// <summary>Creates a copy with other services.</summary>
    /// <returns>The copy. It shares the other specs.</returns>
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
