// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>Builds a service spec. The builder converts implicitly to <see cref="ServiceSpec"/>. Not thread-safe.</summary>
/// <example><c>ServiceBuilder.Replicated("web", 3).Image("nginx:alpine").PublishOnHost(30000, 80)</c></example>
public sealed partial class ServiceBuilder
{
    private readonly ServiceSpec _spec;

    /// <summary>Creates a builder that modifies a spec in place. Use <see cref="From"/> to work on a copy.</summary>
    public ServiceBuilder(ServiceSpec spec) => _spec = spec ?? throw new ArgumentNullException(nameof(spec));

    private TaskSpec TaskSpec => _spec.Task ??= new TaskSpec();

    /// <summary>Builds the spec. See <see cref="Build"/>.</summary>
    public static implicit operator ServiceSpec(ServiceBuilder builder) => builder.Build();

    /// <summary>Creates a service with a fixed number of tasks.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <param name="replicas">The number of tasks. The default is 1.</param>
    /// <returns>A new builder. Next, specify what to run, for example with <see cref="Image"/>.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><c>replicas</c> is negative.</exception>
    public static ServiceBuilder Replicated(string name, int replicas = 1) => Create(name).Mode("replicated").Replicas(replicas);

    /// <summary>Creates a service that runs one task on every eligible node.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <returns>A new builder. Next, specify what to run, for example with <see cref="Image"/>.</returns>
    public static ServiceBuilder Global(string name) => Create(name).Mode("global");

    /// <summary>Creates a batch job whose tasks run to completion. Updating the job runs it again.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <param name="completions">The number of tasks that must complete. The default is 1.</param>
    /// <param name="maxConcurrent">
    /// The maximum number of concurrent tasks, or 0 for unlimited. By default, all tasks can run concurrently.
    /// </param>
    /// <returns>A new builder. Next, specify what to run, for example with <see cref="Image"/>.</returns>
    /// <exception cref="ArgumentOutOfRangeException">Either count is negative.</exception>
    public static ServiceBuilder ReplicatedBatchJob(string name, int completions = 1, int? maxConcurrent = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(completions);
        ArgumentOutOfRangeException.ThrowIfNegative(maxConcurrent ?? 0, nameof(maxConcurrent));
        ServiceBuilder batchJob = Create(name).Mode("replicated-job", (ulong)completions);
        return maxConcurrent is { } max ? batchJob.Configure(spec => spec.ReplicatedJob.MaxConcurrent = (ulong)max) : batchJob;
    }

    /// <summary>Creates a batch job that runs one task to completion on every eligible node. Updating the job runs it again.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <returns>A new builder. Next, specify what to run, for example with <see cref="Image"/>.</returns>
    public static ServiceBuilder GlobalBatchJob(string name) => Create(name).Mode("global-job");

    /// <summary>Creates a builder from an existing spec, preserving any settings that the builder does not expose.</summary>
    /// <param name="spec">The spec to copy.</param>
    /// <returns>A builder that works on a copy of the spec.</returns>
    public static ServiceBuilder From(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return new ServiceBuilder(spec.Clone());
    }

    /// <summary>Builds and validates the spec.</summary>
    /// <returns>A new spec, unaffected by later changes to this builder.</returns>
    /// <exception cref="SwarmException">
    /// A setting is missing or invalid. <see cref="SwarmException.Reason"/> identifies the violated rule in <see cref="SpecRules"/>.
    /// </exception>
    public ServiceSpec Build()
    {
        ServiceSpec spec = _spec.Clone();
        EgressPolicy.ConvertNoneNetwork(spec.Task);
        SpecValidator.Validate(spec, acceptNames: true);
        NodeCapabilities.AddConstraints(spec);
        return spec;
    }

    /// <summary>Modifies the underlying spec directly, for settings that the builder does not expose.</summary>
    /// <param name="change">A callback that modifies the spec in place.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Configure(Action<ServiceSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>Sets the service mode, using the names from the Docker CLI and Compose files.</summary>
    /// <param name="mode">
    /// <c>replicated</c> (the default if null or empty), <c>global</c>, <c>replicated-job</c> or <c>global-job</c>.
    /// </param>
    /// <param name="replicas">The number of tasks, all of which may run concurrently in a batch job. Ignored in the global modes.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The mode is unknown.</exception>
    public ServiceBuilder Mode(string? mode, ulong replicas = 1) =>
        Configure(
            mode switch
            {
                null or "" or "replicated" => spec => spec.Replicated = new ReplicatedService { Replicas = replicas },
                "global" => static spec => spec.Global = new GlobalService(),
                "replicated-job" => spec =>
                    spec.ReplicatedJob = new ReplicatedJob { MaxConcurrent = replicas, TotalCompletions = replicas },
                "global-job" => static spec => spec.GlobalJob = new GlobalJob(),
                _ => throw new ArgumentException($"'{mode}' is not a valid service mode.", nameof(mode)),
            }
        );

    /// <summary>Sets a fixed replica count for a replicated service and disables autoscaling.</summary>
    /// <param name="replicas">The number of tasks.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException"><c>replicas</c> is negative.</exception>
    /// <exception cref="InvalidOperationException">The service is not replicated.</exception>
    public ServiceBuilder Replicas(int replicas)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(replicas);
        ReplicatedService mode = _spec.Replicated
            ?? throw new InvalidOperationException("Only a replicated service has replicas. Create it with ServiceBuilder.Replicated.");
        mode.Replicas = (ulong)replicas;
        _spec.Annotations?.Labels.Remove(ScalingSettings.ReplicasLabel);
        return this;
    }

    /// <summary>
    /// Enables autoscaling for a replicated service. The default target is <c>cpu=80%</c>; use <see cref="ScaleOn"/> to change it.
    /// </summary>
    /// <param name="min">The minimum number of tasks. Use 0 to scale to zero when there are no clients.</param>
    /// <param name="max">The maximum number of tasks. Must be positive and no less than the minimum.</param>
    /// <returns>This builder.</returns>
    /// <remarks>
    /// Validation is deferred to <see cref="Build"/>, which throws <see cref="SwarmException"/> if the range is invalid, the service is not
    /// replicated, or nothing could wake the service after it scales to zero.
    /// </remarks>
    public ServiceBuilder Replicas(int min, int max) => Label(ScalingSettings.ReplicasLabel, FormattableString.Invariant($"{min}..{max}"));

    /// <summary>Sets the per-task load targets for an autoscaled service. The target that requires the most tasks wins.</summary>
    /// <param name="targets">Targets such as <c>cpu=70%</c>, <c>memory=512m</c>, <c>connections=100</c> or <c>metric=queue:50</c>.</param>
    /// <returns>This builder.</returns>
    /// <remarks>
    /// <see cref="Build"/> throws <see cref="SwarmException"/> if a target is invalid, two targets share a source, or there are more than
    /// 8. It also rejects a memory percentage without a reservation or limit, and a connection target when nodes cannot count the service's
    /// connections.
    /// </remarks>
    /// <exception cref="ArgumentNullException"><paramref name="targets"/> is null.</exception>
    public ServiceBuilder ScaleOn(params string[] targets)
    {
        ArgumentNullException.ThrowIfNull(targets);
        return Label(ScalingSettings.OnLabel, string.Join(',', targets));
    }

    /// <summary>Sets a service label.</summary>
    /// <param name="name">The name of the label.</param>
    /// <param name="value">The value. Can be empty.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Label(string name, string value)
    {
        (_spec.Annotations ??= new Annotations()).Labels[name] = value;
        return this;
    }

    /// <summary>Runs each task as a container from the specified image.</summary>
    /// <param name="image">The image, for example <c>nginx:alpine</c>.</param>
    /// <returns>This builder. Use <see cref="Container"/> for more options.</returns>
    public ServiceBuilder Image(string image)
    {
        ArgumentNullException.ThrowIfNull(image);
        return Container(container => container.Image(image));
    }

    /// <summary>Runs each task as a container and configures it, preserving options already set.</summary>
    /// <param name="configure">A callback that configures the container.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Container(Action<ContainerBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        configure(new ContainerBuilder(TaskSpec.Container ??= new ContainerSpec()));
        return this;
    }

    /// <summary>Runs each task as an operating system process.</summary>
    /// <param name="command">The executable's path on the nodes. A name without a slash is resolved using the node's PATH.</param>
    /// <param name="arguments">The command-line arguments, which are not interpreted by a shell.</param>
    /// <returns>This builder. Use the other overload for more options.</returns>
    public ServiceBuilder Process(string command, params string[] arguments) => Process(process => process.Command(command, arguments));

    /// <summary>Runs each task as an operating system process and configures it, preserving options already set.</summary>
    /// <param name="configure">A callback that configures the process.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Process(Action<ProcessBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        GenericWork.Change(TaskSpec, RuntimeNames.Process, (ProcessSpec process) => configure(new ProcessBuilder(process, TaskSpec)));
        return this;
    }

    /// <summary>Runs each task as C# code inside the node's host application.</summary>
    /// <param name="name">The name that the application registered the work under.</param>
    /// <param name="arguments">The arguments to pass to the work.</param>
    /// <returns>This builder. Use the other overload for more options.</returns>
    public ServiceBuilder Work(string name, params string[] arguments) => Work(work => work.Name(name).Arguments(arguments));

    /// <summary>Runs each task as C# code inside the node's host application and configures it, preserving options already set.</summary>
    /// <param name="configure">A callback that configures the work.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Work(Action<WorkBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        GenericWork.Change(TaskSpec, RuntimeNames.InProcess, (InProcessSpec work) => configure(new WorkBuilder(work, TaskSpec)));
        return this;
    }

    /// <summary>Runs tasks with a custom executor.</summary>
    /// <param name="name">The executor's runtime name, such as <c>folder</c>. Must be at least 3 characters long.</param>
    /// <param name="payload">A message that tells the executor what to run, such as a <see cref="StringValue"/>.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Runtime(string name, IMessage payload)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(payload);
        LoneSurrogates.Reject(payload);
        TaskSpec.Generic = new GenericRuntimeSpec { Kind = name, Payload = Payloads.Pack(payload) };
        return this;
    }

    private static ServiceBuilder Create(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new ServiceBuilder(new ServiceSpec { Annotations = new Annotations { Name = name } });
    }
}
