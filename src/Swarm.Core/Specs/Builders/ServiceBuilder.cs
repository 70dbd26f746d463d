// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// Builds the spec of a service. You can use a builder wherever a <see cref="ServiceSpec"/> is
/// required. Not thread-safe.
/// </summary>
/// <example><c>ServiceBuilder.Replicated("web", 3).Image("nginx:alpine").PublishOnHost(30000, 80)</c></example>
public sealed partial class ServiceBuilder
{
    private readonly ServiceSpec _spec;

    /// <summary>Creates a builder that changes a spec in place. <see cref="From"/> changes a copy instead.</summary>
    public ServiceBuilder(ServiceSpec spec) => _spec = spec ?? throw new ArgumentNullException(nameof(spec));

    private TaskSpec TaskSpec => _spec.Task ??= new TaskSpec();

    /// <summary>Builds the spec. See <see cref="Build"/>.</summary>
    public static implicit operator ServiceSpec(ServiceBuilder builder) => builder.Build();

    /// <summary>Creates a service with a fixed number of tasks.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <param name="replicas">The number of tasks. Must not be negative. Default: 1.</param>
    /// <returns>A builder. Define the work next, for example with <see cref="Image"/>.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is negative.</exception>
    public static ServiceBuilder Replicated(string name, int replicas = 1) => Create(name).Mode("replicated").Replicas(replicas);

    /// <summary>Creates a service with one task on each suitable node.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <returns>A builder. Define the work next, for example with <see cref="Image"/>.</returns>
    public static ServiceBuilder Global(string name) => Create(name).Mode("global");

    /// <summary>Creates a batch job whose tasks run until they complete. Each change of a batch job starts it again.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <param name="completions">The number of tasks that must complete. Must not be negative. Default: 1.</param>
    /// <param name="maxConcurrent">The maximum number of tasks at the same time. 0 means no limit. Default: all.</param>
    /// <returns>A builder. Define the work next, for example with <see cref="Image"/>.</returns>
    /// <exception cref="ArgumentOutOfRangeException">A number is negative.</exception>
    public static ServiceBuilder ReplicatedBatchJob(string name, int completions = 1, int? maxConcurrent = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(completions);
        ArgumentOutOfRangeException.ThrowIfNegative(maxConcurrent ?? 0, nameof(maxConcurrent));
        ServiceBuilder batchJob = Create(name).Mode("replicated-job", (ulong)completions);
        return maxConcurrent is { } max ? batchJob.Change(spec => spec.ReplicatedJob.MaxConcurrent = (ulong)max) : batchJob;
    }

    /// <summary>
    /// Creates a batch job that runs one task to its completion on each suitable node. Each change of a batch job starts it again.
    /// </summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <returns>A builder. Define the work next, for example with <see cref="Image"/>.</returns>
    public static ServiceBuilder GlobalBatchJob(string name) => Create(name).Mode("global-job");

    /// <summary>Creates a builder that changes an existing spec. Settings that the builder does not know stay the same.</summary>
    /// <param name="spec">The spec. It does not change.</param>
    /// <returns>A builder with a copy of the spec.</returns>
    public static ServiceBuilder From(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return new ServiceBuilder(spec.Clone());
    }

    /// <summary>Builds and validates the spec.</summary>
    /// <returns>A new message. Later changes of this builder do not change it.</returns>
    /// <exception cref="SwarmException">
    /// A setting is missing or invalid. <see cref="SwarmException.Reason"/> is the id of a rule in <see cref="SpecRules"/>.
    /// </exception>
    public ServiceSpec Build()
    {
        ServiceSpec spec = _spec.Clone();
        EgressPolicy.ConvertNoneNetwork(spec.Task);
        SpecValidator.Validate(spec, acceptNames: true);
        NodeCapabilities.AddConstraints(spec);
        return spec;
    }

    /// <summary>Changes the message directly. Use this method for settings that have no other method.</summary>
    /// <param name="change">Changes the message in place.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Change(Action<ServiceSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>Sets the mode by its name in Docker's flags and in Compose files.</summary>
    /// <param name="mode">replicated, global, replicated-job or global-job. Null and an empty text mean replicated.</param>
    /// <param name="replicas">
    /// The number of tasks. All tasks of a batch job can run at the same time. The global modes ignore this number.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The mode has another name.</exception>
    public ServiceBuilder Mode(string? mode, ulong replicas = 1) =>
        Change(
            mode switch
            {
                null or "" or "replicated" => spec => spec.Replicated = new ReplicatedService { Replicas = replicas },
                "global" => static spec => spec.Global = new GlobalService(),
                "replicated-job" => spec =>
                    spec.ReplicatedJob = new ReplicatedJob { MaxConcurrent = replicas, TotalCompletions = replicas },
                "global-job" => static spec => spec.GlobalJob = new GlobalJob(),
                _ => throw new ArgumentException($"'{mode}' is not a mode of services.", nameof(mode)),
            }
        );

    /// <summary>Sets the number of tasks of a replicated service. The service no longer scales by itself.</summary>
    /// <param name="replicas">The number. Must not be negative.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is negative.</exception>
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

    /// <summary>Lets a replicated service scale by itself. <see cref="ScaleOn"/> sets the targets. The default is <c>cpu=80%</c>.</summary>
    /// <param name="min">The minimum number of tasks. With 0, a service without clients stops.</param>
    /// <param name="max">The maximum number of tasks: at least 1, and at least the minimum.</param>
    /// <returns>This builder.</returns>
    /// <remarks>
    /// This method throws no exception. <see cref="Build"/> throws a <see cref="SwarmException"/> if the range is not valid, if the service is
    /// not replicated, or if nothing can start the service after it has scaled to 0.
    /// </remarks>
    public ServiceBuilder Replicas(int min, int max) => Label(ScalingSettings.ReplicasLabel, FormattableString.Invariant($"{min}..{max}"));

    /// <summary>Sets the load that each task should have, for a service with a range of replicas. The target that needs the most tasks decides.</summary>
    /// <param name="targets">For example <c>cpu=70%</c>, <c>memory=512m</c>, <c>connections=100</c> or <c>metric=queue:50</c>.</param>
    /// <returns>This builder.</returns>
    /// <remarks>
    /// <see cref="Build"/> checks the targets. It throws a <see cref="SwarmException"/> if a target is not valid, if two targets have the same
    /// source, or if there are more than 8. It also rejects a share of memory without a reservation or a limit, and connections that nodes
    /// cannot count.
    /// </remarks>
    /// <exception cref="ArgumentNullException"><paramref name="targets"/> is null.</exception>
    public ServiceBuilder ScaleOn(params string[] targets)
    {
        ArgumentNullException.ThrowIfNull(targets);
        return Label(ScalingSettings.OnLabel, string.Join(',', targets));
    }

    /// <summary>Sets a label of the service.</summary>
    /// <param name="name">The name of the label.</param>
    /// <param name="value">The value. Can be empty.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Label(string name, string value)
    {
        (_spec.Annotations ??= new Annotations()).Labels[name] = value;
        return this;
    }

    /// <summary>Runs containers with an image.</summary>
    /// <param name="image">The image, for example <c>nginx:alpine</c>.</param>
    /// <returns>This builder. <see cref="Container"/> sets more options.</returns>
    public ServiceBuilder Image(string image)
    {
        ArgumentNullException.ThrowIfNull(image);
        return Container(container => container.Image(image));
    }

    /// <summary>Runs containers, and sets their options. The container keeps its other options.</summary>
    /// <param name="configure">Sets the options.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Container(Action<ContainerBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        configure(new ContainerBuilder(TaskSpec.Container ??= new ContainerSpec()));
        return this;
    }

    /// <summary>Runs processes of the operating system.</summary>
    /// <param name="command">The path of the program on the nodes. A name without a slash is searched in the PATH of the node.</param>
    /// <param name="arguments">The arguments of the program. No shell is used.</param>
    /// <returns>This builder. The other overload sets more options.</returns>
    public ServiceBuilder Process(string command, params string[] arguments) => Process(process => process.Command(command, arguments));

    /// <summary>Runs processes of the operating system, and sets their options. The process keeps its other options.</summary>
    /// <param name="configure">Sets the options.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Process(Action<ProcessBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        GenericWork.Change(TaskSpec, RuntimeNames.Process, (ProcessSpec process) => configure(new ProcessBuilder(process, TaskSpec)));
        return this;
    }

    /// <summary>Runs C# code inside the applications of the nodes.</summary>
    /// <param name="name">The name under which the applications have registered the work.</param>
    /// <param name="arguments">The arguments of the work.</param>
    /// <returns>This builder. The other overload sets more options.</returns>
    public ServiceBuilder Work(string name, params string[] arguments) => Work(work => work.Name(name).Arguments(arguments));

    /// <summary>Runs C# code inside the applications of the nodes, and sets its options. The work keeps its other options.</summary>
    /// <param name="configure">Sets the options.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Work(Action<WorkBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        GenericWork.Change(TaskSpec, RuntimeNames.InProcess, (InProcessSpec work) => configure(new WorkBuilder(work, TaskSpec)));
        return this;
    }

    /// <summary>Runs tasks of your own executor.</summary>
    /// <param name="name">The runtime name of the executor, for example <c>folder</c>. At least 3 characters.</param>
    /// <param name="payload">What a task does, for example a <see cref="StringValue"/>. The executor unpacks this message.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Runtime(string name, IMessage payload)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(payload);
        TaskSpec.Generic = new GenericRuntimeSpec { Kind = name, Payload = Payloads.Pack(payload) };
        return this;
    }

    private static ServiceBuilder Create(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new ServiceBuilder(new ServiceSpec { Annotations = new Annotations { Name = name } });
    }
}
