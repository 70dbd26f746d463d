// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using NuGet.Versioning;
using Swarm.Agent.Internal;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Runtime;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Declares services for the cluster, and runs background services of the application as their tasks.</summary>
public static class SwarmBuilderServiceExtensions
{
    private const int DefaultMaxReplicas = 10;

    /// <summary>
    /// Runs copies of a background service in the cluster. The method declares a service, and registers the type as the work of its tasks.
    /// Each task gets a new object from dependency injection, in its own scope. Its constructor can request an
    /// <see cref="InProcessTaskContext"/> with the name, slot, secrets and log of the task.
    /// </summary>
    /// <typeparam name="T">
    /// A <see cref="BackgroundService"/>, or another hosted service. Do not add the same type with <c>AddHostedService</c>.
    /// </typeparam>
    /// <param name="name">The name of the service: letters, digits, '-' and '_', at most 63 characters.</param>
    /// <param name="replicas">The number of copies. Default: 1.</param>
    /// <param name="version">The version of the declaration, as for <see cref="DeclareService"/>. Default: the version of the
    /// program.</param>
    /// <param name="configure">
    /// Changes the service, for example its restart policy: <c>service => service.NeverRestart()</c>. You can use the names of
    /// secrets and configs instead of their ids.
    /// </param>
    /// <remarks>
    /// <para>The task ends when <c>ExecuteAsync</c> ends. If it throws an exception, the task fails with this reason. By default, the
    /// cluster starts a new task after 5 seconds in both cases.</para>
    /// <para>Add the same work on all hosts. Tasks run only on hosts whose program has the same version.</para>
    /// <para>Copies move to hosts with fewer copies (<see cref="NodePlacementOptions.Rebalance"/>). The new copy starts before the old copy
    /// stops. To prevent this for one service, use <c>service => service.Rebalance(false)</c>.</para>
    /// </remarks>
    /// <exception cref="ArgumentException">The name is empty, the number of copies is negative, or the version is not valid.</exception>
    /// <exception cref="InvalidOperationException">No version was passed, and the application's own version is not valid.</exception>
    /// <exception cref="SwarmException">
    /// A setting of the service is not valid. <see cref="SwarmException.Reason"/> is the id of a rule in <see cref="SpecRules"/>.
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
    /// Declares a service. When the node starts as a manager, or becomes a manager later, it creates the service. If the service already
    /// exists with a lower version, the node updates it to this spec. So a deployment of the program is also an update of the service.
    /// </summary>
    /// <param name="spec">The spec of the service. It is copied.</param>
    /// <param name="version">
    /// The version of the declaration, for example <c>1.4.0</c> or <c>2.0.0-beta.1</c>. The highest version wins. Default: the version of
    /// the program, which is the informational version of its entry assembly.
    /// </param>
    /// <remarks>
    /// <para>If the version did not change, the service keeps the changes of operators, for example the number of replicas. If the spec
    /// changed without a new version, the manager logs a warning. But with the version 1.0.0, and in the environment Development, the program
    /// that was started last wins.</para>
    /// <para>Tasks of the in-process executor run only on nodes whose program declares the service with the same version.</para>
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
            throw new ArgumentException($"'{version}' is not a version. Use a form such as 1.4.0 or 2.0.0-beta.1.", nameof(version));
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
    /// Lets a service of this application scale by itself, on a value of the program. The value is the total of the service, for example the
    /// length of a queue that all copies share. The number of replicas of <see cref="AddReplicated"/> is the minimum, and can be 0.
    /// </summary>
    /// <param name="name">The name from an earlier call of <see cref="AddReplicated"/> or <c>DeclareService</c>.</param>
    /// <param name="total">
    /// Reads the value. Each host calls it every 5 seconds, also without a copy of the work. The highest value of all hosts counts. If no host
    /// has a value, because the function throws or returns NaN, the service keeps its copies. For a declared service with containers or
    /// processes, only the values of managers count.
    /// </param>
    /// <param name="perReplica">The part of the value for one copy. Must be greater than 0.</param>
    /// <param name="maxReplicas">The maximum number of copies. Default: the range of the service if it has one, otherwise 10.</param>
    /// <exception cref="ArgumentNullException"><paramref name="builder"/> or <paramref name="total"/> is null.</exception>
    /// <exception cref="InvalidOperationException">No service with this name was added before.</exception>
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
    /// Lets a service of this application scale by itself, on a value that the program reads with its services, for example from a database.
    /// <see cref="ScaleOn(ISwarmBuilder, string, Func{double}, double, int?)"/> has the rules.
    /// </summary>
    /// <param name="name">The name from an earlier call of <see cref="AddReplicated"/> or <c>DeclareService</c>.</param>
    /// <param name="total">Reads the value. It gets a new scope of the host's services, and has 4 seconds.</param>
    /// <param name="perReplica">The part of the value for one copy. Must be greater than 0.</param>
    /// <param name="maxReplicas">The maximum number of copies. Default: the range of the service if it has one, otherwise 10.</param>
    /// <exception cref="ArgumentNullException"><paramref name="builder"/> or <paramref name="total"/> is null.</exception>
    /// <exception cref="InvalidOperationException">No service with this name was added before.</exception>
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
                $"ScaleOn finds no service '{name}'. Call it after AddReplicated or DeclareService with this name."
            );
        string metric = "";
        ServiceDeclaration changed = ((ServiceDeclaration)declared.ImplementationInstance!).With(spec =>
        {
            string[] others = LabelValues.Find(spec.Annotations, ScalingSettings.OnLabel)?.Split(',') ?? [];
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

    // Logs the exception of a service that fails, as a host does for its own services.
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
            throw new SwarmException(e.Code, $"the service '{name}' of {method} is not valid: {e.Explain()}", e)
            {
                Reason = e.Reason,
                Arguments = e.Arguments,
            };
        }
    }
}
