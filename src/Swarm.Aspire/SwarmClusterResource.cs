// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting.ApplicationModel;

namespace Swarm.Aspire;

/// <summary>
/// The manager of a local development cluster. Its connection string is the control socket path, for use with <c>new SwarmClient(path)</c>
/// or <c>swarmctl --socket</c>.
/// </summary>
public sealed class SwarmClusterResource : ExecutableResource, IResourceWithConnectionString
{
    internal SwarmClusterResource(string name, string program, string directory, string controlSocket)
        : base(name, program, directory) => ControlSocket = controlSocket;

    /// <summary>Gets the path of the control socket.</summary>
    public string ControlSocket { get; }

    /// <inheritdoc/>
    public ReferenceExpression ConnectionStringExpression => ReferenceExpression.Create($"{ControlSocket}");
}
