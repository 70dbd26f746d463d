// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Dotnet;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Objects;
using Swarm.Aspire;
using Swarm.Client;
using Swarm.Core;

namespace Aspire.Hosting;

/// <summary>Runs a local development cluster in an Aspire application, or deploys the application to a cluster.</summary>
public static partial class SwarmAspireExtensions
{
    private static readonly TimeSpan _callTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _retryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Adds a local cluster with one manager and several workers, all shown in the dashboard. Each run creates a new cluster. Has no effect
    /// when deploying.
    /// </summary>
    /// <param name="name">The name of the manager.</param>
    /// <param name="configure">An optional callback to configure the cluster.</param>
    /// <returns>The manager's resource builder. Use <c>WithReference</c> to pass its control socket to a project.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number of workers is negative.</exception>
    public static IResourceBuilder<SwarmClusterResource> AddSwarmCluster(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name = "swarm",
        Action<SwarmClusterOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var options = new SwarmClusterOptions();
        configure?.Invoke(options);
        ArgumentOutOfRangeException.ThrowIfNegative(options.Workers);
        if (!builder.ExecutionContext.IsRunMode)
        {
            return builder.CreateResourceBuilder(
                new SwarmClusterResource(name, options.Program, builder.AppHostDirectory, SwarmEnvironmentOptions.DefaultSocket)
            );
        }

        string directory = CreateDirectory(builder);
        var manager = new SwarmClusterResource(name, options.Program, directory, GetSocket(directory));
        string check = $"{name}-manager";
        builder.Services.AddHealthChecks().AddAsyncCheck(check, cancellationToken => CheckAsync(manager, cancellationToken));
        string[] addresses = FindFreeAddresses(options.Workers + 1);
        string address = addresses[0];
        IResourceBuilder<SwarmClusterResource> added = builder
            .AddResource(manager)
            .WithArgs(CreateArguments(manager, address, options))
            .WithHealthCheck(check);
        for (int i = 1; i <= options.Workers; i++)
        {
            var worker = new ExecutableResource($"{name}-worker-{i}", options.Program, CreateDirectory(builder));
            builder
                .AddResource(worker)
                .WithArgs(CreateArguments(worker, addresses[i], options))
                .WithArgs(context => JoinAsync(manager, address, context))
                .WithParentRelationship(manager)
                .WaitFor(added);
        }

        return added;
    }

    /// <summary>
    /// Runs several local instances of a project as one cluster. The project must call
    /// <c>AddSwarmNode(configuration.GetSection("Swarm"))</c>. Each run creates a new cluster, but a host restarted from the dashboard
    /// keeps its state.
    /// </summary>
    /// <param name="name">The name prefix. Hosts are named NAME-1, NAME-2 and so on.</param>
    /// <param name="projectPath">The project file or its directory, relative to the AppHost's directory.</param>
    /// <param name="count">The number of hosts, which must be at least 2.</param>
    /// <param name="configure">Configures each host, for example with <c>WithReference</c>.</param>
    /// <returns>The hosts, each with an <c>http</c> endpoint on a free port. The project's launch profiles are ignored.</returns>
    /// <exception cref="ArgumentException">The name is empty, or the project doesn't exist.</exception>
    /// <exception cref="ArgumentOutOfRangeException">There are fewer than two hosts.</exception>
    /// <exception cref="InvalidOperationException">The application is being published or deployed.</exception>
    public static IReadOnlyList<IResourceBuilder<DotnetProjectResource>> AddSwarmPeers(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        string projectPath,
        int count = 3,
        Action<IResourceBuilder<DotnetProjectResource>>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentException.ThrowIfNullOrEmpty(projectPath);
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 2);
        if (!builder.ExecutionContext.IsRunMode)
        {
            throw new InvalidOperationException(
                "AddSwarmPeers works only during development. For a deployment, check builder.ExecutionContext.IsPublishMode, add the "
                    + "project with AddDotnetProject, and set the Swarm__Peers and Swarm__Secret environment variables."
            );
        }

        // Aspire would accept the path, and then fail to start the hosts without printing anything.
        string fullPath = Path.GetFullPath(projectPath, builder.AppHostDirectory);
        if (!Path.Exists(fullPath))
        {
            throw new ArgumentException(
                $"{fullPath} doesn't exist. Pass the project file or its directory, relative to the AppHost's directory.",
                nameof(projectPath)
            );
        }

        string[] addresses = FindFreeAddresses(count);
        string secret = new GenerateParameterDefault { MinLength = 64, Special = false }.GetDefaultValue();
        var hosts = new List<IResourceBuilder<DotnetProjectResource>>();
        foreach (string address in addresses)
        {
            string host = $"{name}-{hosts.Count + 1}";
            hosts.Add(
                builder
                    .AddDotnetProject(host, projectPath, static options => options.ExcludeLaunchProfile = true)
                    .WithHttpEndpoint()
                    .WithEnvironment("DOTNET_ENVIRONMENT", builder.Environment.EnvironmentName)
                    .WithEnvironment("Swarm__Peers", string.Join(',', addresses))
                    .WithEnvironment("Swarm__Secret", secret)
                    .WithEnvironment("Swarm__Addresses__Listen", address)
                    .WithEnvironment("Swarm__Hostname", host)
                    .WithEnvironment("Swarm__StateDirectory", Path.Combine(CreateDirectory(builder), "state"))
                    .WithEnvironment("Swarm__Storage__IsEphemeral", "false")
            );
            configure?.Invoke(hosts[^1]);
        }

        return hosts;
    }

    private static string[] CreateArguments(ExecutableResource node, string address, SwarmClusterOptions options) =>
        [
            "--state-dir",
            Path.Combine(node.WorkingDirectory, "state"),
            "--hostname",
            node.Name,
            "--listen-control-api",
            GetSocket(node.WorkingDirectory),
            "--listen-remote-api",
            address,
            .. options.Executors.SelectMany(static executor => new[] { "--executor", executor }),
        ];

    private static string GetSocket(string directory) => Path.Combine(directory, "control.sock");

    // Aspire deletes the directory when the application exits.
    private static string CreateDirectory(IDistributedApplicationBuilder builder) =>
        builder.FileSystemService.TempDirectory.CreateTempSubdirectory("swarm-").Path;

    // Keep all listeners open together so that each gets a different port.
    private static string[] FindFreeAddresses(int count)
    {
        TcpListener[] listeners = [.. Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0))];
        try
        {
            Array.ForEach(listeners, static listener => listener.Start());
            return Array.ConvertAll(listeners, static listener => listener.LocalEndpoint.ToString()!);
        }
        finally
        {
            Array.ForEach(listeners, static listener => listener.Dispose());
        }
    }

    private static async Task<HealthCheckResult> CheckAsync(SwarmClusterResource manager, CancellationToken cancellationToken) =>
        await FindTokenAsync(manager, cancellationToken) is null
            ? HealthCheckResult.Unhealthy("the manager has not created the cluster yet")
            : HealthCheckResult.Healthy();

    // The token exists only after the manager has created the cluster.
    private static async Task JoinAsync(SwarmClusterResource manager, string address, CommandLineArgsCallbackContext context)
    {
        string? token = await FindTokenAsync(manager, context.CancellationToken);
        while (token is null)
        {
            await Task.Delay(_retryDelay, TimeProvider.System, context.CancellationToken);
            token = await FindTokenAsync(manager, context.CancellationToken);
        }

        foreach (string argument in new[] { "--join-addr", address, "--join-token", token })
        {
            context.Args.Add(argument);
        }
    }

    private static async Task<string?> FindTokenAsync(SwarmClusterResource manager, CancellationToken cancellationToken)
    {
        await using var client = new SwarmClient(manager.ControlSocket, callTimeout: _callTimeout);
        try
        {
            IReadOnlyList<Cluster> clusters = await client.Clusters.ListAsync(cancellationToken: cancellationToken);
            return (clusters is [Cluster cluster, ..] ? cluster : null)?.RootCa?.JoinTokens?.Worker is { Length: > 0 } token ? token : null;
        }
        catch (SwarmException)
        {
            // The manager is still starting.
            return null;
        }
    }
}
