// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using NuGet.Versioning;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

public static partial class SwarmBuilderExtensions
{
    private const int DefaultMaxReplicas = 10;

    /// <summary>
    /// Runs replicas of a background service across the cluster, by declaring a service whose tasks run the given type. Each task gets a
    /// new instance in its own dependency injection scope. The constructor can take an <see cref="InProcessTaskContext"/> for the task's
    /// name, slot, secrets and log.
    /// </summary>
    /// <typeparam name="T">
    /// A <see cref="BackgroundService"/>, or another hosted service. Do not add the same type with <c>AddHostedService</c>.
    /// </typeparam>
    /// <param name="name">The name of the service: letters, digits, '-' and '_', at most 63 characters.</param>
    /// <param name="replicas">The number of replicas. The default is 1.</param>
    /// <param name="version">
    /// The declaration version, which defaults to the application's version. See <see cref="DeclareService"/>.
    /// </param>
    /// <param name="configure">
    /// Configures the service, for example its restart policy: <c>service => service.NeverRestart()</c>. Secrets and configs can be
    /// referenced by name or ID.
    /// </param>
    /// <remarks>
    /// <para>The task completes when <c>ExecuteAsync</c> returns, or fails with the exception it throws. Either way, the cluster starts a
    /// replacement after 5 seconds by default.</para>
    /// <para>Make the same call on every host. Tasks run only on hosts with the same application version.</para>
    /// <para>Replicas move to hosts that have fewer of them (see <see cref="NodePlacementOptions.Rebalance"/>), with the new replica
    /// starting before the old one stops. To opt a service out, use <c>service => service.Rebalance(false)</c>.</para>
    /// </remarks>
    /// <exception cref="ArgumentException">The name is empty, the replica count is negative, or the version is invalid.</exception>
    /// <exception cref="InvalidOperationException">No version was passed, and the application's own version is not valid.</exception>
    /// <exception cref="SwarmException">
    /// A service setting is invalid. <see cref="SwarmException.Reason"/> identifies the violated rule in <see cref="SpecRules"/>.
    /// </exception>
    public static ISwarmBuilder AddReplicated<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        this ISwarmBuilder builder,
        string name,
        int replicas = 1,
        string? version = null,
        Action<ServiceBuilder>? configure = null
    )
        where T : class, IHostedService
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ServiceBuilder service = ServiceBuilder.Replicated(name, replicas).Work(name);
        configure?.Invoke(service);
        ServiceSpec spec = Build(service, name);
        HostedWork.AddContext<InProcessTaskContext>(builder.Services, nameof(AddReplicated));
        return builder.UseInProcessExecutor(executor => executor.Register(name, RunReplicaAsync<T>)).DeclareService(spec, version);
    }

    /// <summary>
    /// Declares a service that the node creates when it starts as, or is promoted to, a manager. An existing service with a lower version
    /// is updated to this spec, so deploying the application also updates the service.
    /// </summary>
    /// <param name="spec">The service spec, which is copied.</param>
    /// <param name="version">
    /// The declaration version, such as <c>1.4.0</c> or <c>2.0.0-beta.1</c>. The highest version wins. The default is the entry assembly's
    /// informational version.
    /// </param>
    /// <remarks>
    /// <para>While the version stays the same, operator changes such as the replica count are preserved, and a changed spec only logs a
    /// warning. With version 1.0.0 or in the Development environment, the most recently started process wins instead.</para>
    /// <para>In-process tasks run only on nodes that declare the same version of the service.</para>
    /// </remarks>
    /// <exception cref="ArgumentException">The version is not valid.</exception>
    /// <exception cref="InvalidOperationException">No version was passed, and the application's own version is not valid.</exception>
    public static ISwarmBuilder DeclareService(this ISwarmBuilder builder, ServiceSpec spec, string? version = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(spec);
        NuGetVersion? parsed = version is null ? ApplicationBuild.Version : ApplicationBuild.ParseVersion(version);
        if (parsed is null)
        {
            throw new ArgumentException($"'{version}' is not a valid version. Use a form such as 1.4.0 or 2.0.0-beta.1.", nameof(version));
        }

        var declaration = new ServiceDeclaration(spec, parsed);
        builder.Services.AddSingleton(declaration);
        builder.Services.TryAddSingleton(static s =>
            ActivatorUtilities.CreateInstance<ServiceDeclarer>(s, s.GetRequiredService<IMailboxFactory>().Time)
        );
        builder.Services.TryAddEnumerable(ServiceDescriptor.Singleton<HostFeature, DeclarationFeature>());
        builder.Services.Configure<SwarmNodeOptions>(node => node.Placement.EngineLabels[declaration.EngineLabel] = declaration.Version);
        return builder;
    }

    /// <summary>
    /// Autoscales a service on an application metric. The metric is a service-wide total, such as the length of a shared queue. The replica
    /// count passed to <see cref="AddReplicated"/> is the minimum and can be 0.
    /// </summary>
    /// <param name="name">The name of a service previously added with <see cref="AddReplicated"/> or <c>DeclareService</c>.</param>
    /// <param name="total">
    /// Reads the metric. Every host calls it every 5 seconds, even if it runs no replica, and the highest value is used. If it throws or
    /// returns NaN on all hosts, the replica count is unchanged. For container and process services, only values from managers are used.
    /// </param>
    /// <param name="perReplica">The target value per replica. Must be greater than 0.</param>
    /// <param name="maxReplicas">The maximum number of replicas. Defaults to the service's existing maximum, or 10 if it has none.</param>
    /// <exception cref="ArgumentNullException"><paramref name="builder"/> or <paramref name="total"/> is null.</exception>
    /// <exception cref="InvalidOperationException">No service with this name has been added.</exception>
    /// <exception cref="SwarmException">
    /// A number is not valid, the maximum is below the minimum, the service has more than 8 targets, or the service is not replicated.
    /// </exception>
    public static ISwarmBuilder ScaleOn(
        this ISwarmBuilder builder,
        string name,
        Func<double> total,
        double perReplica,
        int? maxReplicas = null
    )
    {
        ArgumentNullException.ThrowIfNull(total);
        return builder.ScaleOn(name, (_, _) => Task.FromResult(total()), perReplica, maxReplicas);
    }

    /// <summary>
    /// Autoscales a service on a metric that is read asynchronously using application services, such as a database. See
    /// <see cref="ScaleOn(ISwarmBuilder, string, Func{double}, double, int?)"/> for details.
    /// </summary>
    /// <param name="name">The name of a service previously added with <see cref="AddReplicated"/> or <c>DeclareService</c>.</param>
    /// <param name="total">Reads the metric. Each call gets a new service scope and a 4-second timeout.</param>
    /// <param name="perReplica">The target value per replica. Must be greater than 0.</param>
    /// <param name="maxReplicas">The maximum number of replicas. Defaults to the service's existing maximum, or 10 if it has none.</param>
    /// <exception cref="ArgumentNullException"><paramref name="builder"/> or <paramref name="total"/> is null.</exception>
    /// <exception cref="InvalidOperationException">No service with this name has been added.</exception>
    /// <exception cref="SwarmException">
    /// A number is not valid, the maximum is below the minimum, the service has more than 8 targets, or the service is not replicated.
    /// </exception>
    public static ISwarmBuilder ScaleOn(
        this ISwarmBuilder builder,
        string name,
        Func<IServiceProvider, CancellationToken, Task<double>> total,
        double perReplica,
        int? maxReplicas = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(total);
        ServiceDescriptor declared = builder.Services.LastOrDefault(s =>
            s.ImplementationInstance is ServiceDeclaration service && service.Name == name
        )
            ?? throw new InvalidOperationException(
                $"ScaleOn cannot find service '{name}'. Call AddReplicated or DeclareService with that name first."
            );
        string metric = "";
        ServiceDeclaration changed = ((ServiceDeclaration)declared.ImplementationInstance!).With(spec =>
        {
            string[] others = spec.Annotations.Labels.GetValueOrDefault(ScalingSettings.OnLabel)?.Split(',') ?? [];
            metric = others.Length == 0 ? spec.Annotations.Name : $"{spec.Annotations.Name}.{others.Length + 1}";
            (int min, int max) = ScaledReplicas.FindRange(spec) ?? ((int)(spec.Replicated?.Replicas ?? 1), DefaultMaxReplicas);
            ServiceBuilder service = new ServiceBuilder(spec)
                .Replicas(min, maxReplicas ?? max)
                .ScaleOn([.. others, FormattableString.Invariant($"{ScalingTarget.MetricPrefix}{metric}:{perReplica:0.#########}")]);
            return Build(service, spec.Annotations.Name, nameof(ScaleOn));
        });
        builder.Services[builder.Services.IndexOf(declared)] = ServiceDescriptor.Singleton(changed);
        builder.Services.AddSingleton(services => new ApplicationMetric(metric, async cancellationToken =>
        {
            await using AsyncServiceScope scope = services.CreateAsyncScope();
            return await total(scope.ServiceProvider, cancellationToken);
        }));
        return builder;
    }

    // Logs failures, as the host does for ordinary hosted services.
    private static async Task RunReplicaAsync<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] T>(
        InProcessTaskContext context,
        CancellationToken stop
    )
        where T : class, IHostedService
    {
        try
        {
            await HostedWork.RunAsync<T, InProcessTaskContext>(context.Services, context, onStarted: null, stop);
        }
        catch (Exception e) when (!(e is OperationCanceledException && stop.IsCancellationRequested))
        {
            DeclarationLog.WorkFailed(context.Services.GetService<ILogger<T>>() ?? NullLogger<T>.Instance, context.TaskName, e);
            throw;
        }
    }

    private static ServiceSpec Build(ServiceBuilder service, string name, string method = nameof(AddReplicated))
    {
        try
        {
            return service.Build();
        }
        catch (SwarmException e)
        {
            throw new SwarmException(e.Code, $"the service '{name}' passed to {method} is not valid: {e.Explain()}", e)
            {
                Reason = e.Reason,
                Arguments = e.Arguments,
            };
        }
    }
}
