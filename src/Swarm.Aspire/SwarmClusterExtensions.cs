// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Objects;
using Swarm.Aspire;
using Swarm.Client;
using Swarm.Core;

namespace Aspire.Hosting;

/// <summary>Runs a cluster during the development of an Aspire application.</summary>
public static class SwarmClusterExtensions
{
    private static readonly TimeSpan _callTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _retryDelay = TimeSpan.FromMilliseconds(200);

    /// <summary>
    /// Adds a cluster with one manager and several workers. They run on this machine, and the dashboard shows them. Each start creates a new
    /// cluster. In a deployment, this has no effect.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">The name of the manager.</param>
    /// <param name="configure">Changes the options. Default: all default values.</param>
    /// <returns>The manager. Use <c>WithReference</c> to give its control socket to a project.</returns>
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
        string address = FindFreeAddress();
        IResourceBuilder<SwarmClusterResource> added = builder
            .AddResource(manager)
            .WithArgs(CreateArguments(manager, address, options))
            .WithHealthCheck(check);
        for (int i = 1; i <= options.Workers; i++)
        {
            var worker = new ExecutableResource($"{name}-worker-{i}", options.Program, CreateDirectory(builder));
            builder
                .AddResource(worker)
                .WithArgs(CreateArguments(worker, FindFreeAddress(), options))
                .WithArgs(context => JoinAsync(manager, address, context))
                .WithParentRelationship(manager)
                .WaitFor(added);
        }

        return added;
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

    // Aspire deletes the directory when the application ends.
    private static string CreateDirectory(IDistributedApplicationBuilder builder) =>
        builder.FileSystemService.TempDirectory.CreateTempSubdirectory("swarm-").Path;

    private static string FindFreeAddress()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        return listener.LocalEndpoint.ToString()!;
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
