// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Aspire;

/// <summary>Options for deploying an application to a cluster.</summary>
public sealed class SwarmEnvironmentOptions
{
    /// <summary>A manager's default control socket path.</summary>
    internal const string DefaultSocket = "/var/run/swarmd.sock";

    private const string ClientVariable = "SWARM_CLIENT";
    private const string SocketVariable = "SWARM_SOCKET";

    /// <summary>Gets or sets the stack name, which prefixes all its service names.</summary>
    /// <value>The default is null, which uses the environment name.</value>
    public string? StackName { get; set; }

    /// <summary>
    /// Gets or sets the path of a client file, for deploying from a machine that is not a manager. Create one with <c>swarmctl client
    /// create</c>.
    /// </summary>
    /// <value>
    /// The default is null, which uses the <c>SWARM_CLIENT</c> environment variable. <see cref="ControlSocket"/> is used instead if it is
    /// set or the variable is missing.
    /// </value>
    public string? ClientFile { get; set; }

    /// <summary>Gets or sets the path to a local manager's control socket.</summary>
    /// <value>
    /// The default is null, which uses the <c>SWARM_SOCKET</c> environment variable, falling back to <c>/var/run/swarmd.sock</c>.
    /// </value>
    public string? ControlSocket { get; set; }

    /// <summary>Gets or sets how long to wait for all tasks to start after a deployment, or to stop after a removal.</summary>
    /// <value>The default is 5 minutes. Must be greater than zero.</value>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>Gets or sets whether to send <c>docker login</c> credentials to the nodes so they can pull private images.</summary>
    /// <value>The default is false.</value>
    public bool WithRegistryCredentials { get; set; }

    /// <summary>Gets or sets an optional client factory that overrides the connection settings, for example in tests.</summary>
    internal Func<SwarmClient>? Connector { get; set; }

    /// <summary>Connects to the cluster.</summary>
    /// <exception cref="SwarmException">The client file cannot be read.</exception>
    internal SwarmClient Connect()
    {
        if (Connector is { } connector)
        {
            return connector();
        }

        // Paths set in code take precedence over environment variables.
        string? file = ClientFile;
        if (file is null && ControlSocket is null)
        {
            file = Find(ClientVariable);
        }

        return file is not null ? SwarmClient.FromFile(file) : new SwarmClient(ControlSocket ?? Find(SocketVariable) ?? DefaultSocket);
    }

    /// <summary>Verifies that a manager is reachable.</summary>
    /// <exception cref="SwarmException">No manager responded. The message explains how to select another cluster.</exception>
    internal async Task CheckAsync(CancellationToken cancellationToken)
    {
        try
        {
            await using SwarmClient client = Connect();
            await client.Clusters.ListAsync(cancellationToken: cancellationToken);
        }
        catch (SwarmException e)
        {
            throw new SwarmException(
                e.Code,
                $"{e.Message.TrimEnd('.')}. To deploy to another cluster, set {ClientVariable} to a client file, or set {nameof(ClientFile)} in "
                    + "AddSwarmEnvironment",
                e
            );
        }
    }

    private static string? Find(string variable) => Environment.GetEnvironmentVariable(variable) is { Length: > 0 } value ? value : null;
}
