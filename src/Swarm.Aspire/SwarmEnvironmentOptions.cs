// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Aspire;

/// <summary>Options for the deployment of an application to a cluster.</summary>
public sealed class SwarmEnvironmentOptions
{
    /// <summary>The control socket of a manager that was started without options.</summary>
    internal const string DefaultSocket = "/var/run/swarmd.sock";

    private const string ClientVariable = "SWARM_CLIENT";
    private const string SocketVariable = "SWARM_SOCKET";

    /// <summary>Gets or sets the name of the stack. The names of all its services start with it.</summary>
    /// <value>Default: null, which means the name of the environment.</value>
    public string? StackName { get; set; }

    /// <summary>
    /// Gets or sets the path of a client file, to deploy from a machine that is not a manager. <c>swarmctl client create</c> creates it.
    /// </summary>
    /// <value>
    /// Default: null, which means the file in the variable <c>SWARM_CLIENT</c>. Without this variable, <see cref="ControlSocket"/> is used.
    /// </value>
    public string? ClientFile { get; set; }

    /// <summary>Gets or sets the path of the control socket of a manager on this machine.</summary>
    /// <value>Default: null, which means the variable <c>SWARM_SOCKET</c>, or <c>/var/run/swarmd.sock</c>.</value>
    public string? ControlSocket { get; set; }

    /// <summary>Gets or sets the maximum time until the tasks of all services run, or have ended after the removal.</summary>
    /// <value>Default: 5 minutes. Must be greater than zero.</value>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>Gets or sets whether the nodes receive the credentials of <c>docker login</c>, to pull private images.</summary>
    /// <value>Default: false.</value>
    public bool WithRegistryCredentials { get; set; }

    /// <summary>Gets or sets a function that connects to another cluster, for example in a test. Default: null.</summary>
    internal Func<SwarmClient>? Connector { get; set; }

    /// <summary>Connects to the cluster.</summary>
    /// <exception cref="SwarmException">The client file cannot be read.</exception>
    internal SwarmClient Connect()
    {
        if (Connector is { } connector)
        {
            return connector();
        }

        // A path in the program has priority over the variables.
        string? file = ClientFile;
        if (file is null && ControlSocket is null)
        {
            file = Find(ClientVariable);
        }

        return file is not null ? SwarmClient.FromFile(file) : new SwarmClient(ControlSocket ?? Find(SocketVariable) ?? DefaultSocket);
    }

    /// <summary>Checks whether a manager responds.</summary>
    /// <exception cref="SwarmException">No manager responds. The message says how to select another cluster.</exception>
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
