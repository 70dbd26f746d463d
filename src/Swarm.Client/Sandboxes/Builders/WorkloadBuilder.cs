// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>
/// Describes a run or a sandbox. <see cref="WorkloadBuilderExtensions"/> has the settings. Builders are immutable and thread-safe, so a
/// shared template never leaks one user's input to another.
/// </summary>
public abstract class WorkloadBuilder
{
    internal const long DefaultMaxOutput = 16 << 20;
    internal static readonly TimeSpan DefaultTimeout = TimeSpan.FromMinutes(10);
    internal static readonly TimeSpan MaxDuration = TimeSpan.FromDays(30);

    private const long DefaultMemory = 512 << 20;
    private const int DefaultPids = 256;

    private protected WorkloadBuilder(TimeSpan lifetime) => Lifetime = lifetime;

    // A one-task job carries the task's settings, so that the service builders and their validation apply.
    internal ServiceSpec Template { get; set; } =
        new()
        {
            Annotations = new() { Name = "sandbox" },
            Task = new(),
            ReplicatedJob = new() { MaxConcurrent = 1, TotalCompletions = 1 },
        };

    internal SandboxInput Inputs { get; set; } = SandboxInput.None;

    internal AllowedDomains? Domains { get; set; }

    internal TimeSpan Lifetime { get; set; }

    internal TimeSpan PlacementLimit { get; set; } = TimeSpan.FromMinutes(1);

    internal TimeSpan StartLimit { get; set; } = TimeSpan.FromMinutes(10);

    internal TimeSpan OutageLimit { get; set; } = TimeSpan.FromMinutes(2);

    internal static TimeSpan CheckDuration(TimeSpan value, [CallerArgumentExpression(nameof(value))] string? name = null) =>
        value > TimeSpan.Zero && value <= MaxDuration
            ? value
            : throw new ArgumentOutOfRangeException(name, value, "The duration must be positive, and at most 30 days.");

    internal static long CheckMaxOutput(long value, [CallerArgumentExpression(nameof(value))] string? name = null) =>
        value is >= 0 and <= TaskSettings.MaxOutputBytes
            ? value
            : throw new ArgumentOutOfRangeException(name, value, "The output limit must be from 0 to 1 GiB.");

    internal static T ForImage<T>(T builder, string image)
        where T : WorkloadBuilder, IContainerWorkload =>
        builder.Container(c => c.Image(image).DropCapability("ALL").Security("no-new-privileges").Pull(PullPolicy.Missing));

    internal static T ForProcess<T>(T builder, string program, string[] arguments)
        where T : WorkloadBuilder =>
        builder.Configure(task => task.Process(p => p.Command(program, arguments).StopGracePeriod(TimeSpan.Zero)));

    internal WorkloadBuilder Clone() => (WorkloadBuilder)MemberwiseClone();

    private protected SandboxSpec Build(ServiceBuilder builder)
    {
        if (Domains is not null)
        {
            // The node's proxy enforces the ranges too, so the container itself gets no network.
            builder.Configure(static spec => spec.Task.Container.Labels.Remove(EgressPolicy.Label));
        }

        ServiceSpec built = builder.Configure(ApplyDefaults).Build();
        if (Domains is not null)
        {
            built.Annotations.Labels[AllowedDomains.Label] = AllowedDomains.Create([.. Domains.Entries, .. GetEgressRanges()]).ToString();
        }

        return new SandboxSpec
        {
            Task = built.Task,
            Labels = { built.Annotations.Labels },
            Lifetime = Lifetime.ToDuration(),
            PlacementTimeout = PlacementLimit.ToDuration(),
            StartTimeout = StartLimit.ToDuration(),
            LostAfter = OutageLimit.ToDuration(),
        };
    }

    private IEnumerable<string> GetEgressRanges()
    {
        var policy = EgressPolicy.Parse(EgressPolicy.GetText(Template.Task.Container) ?? EgressPolicy.NoneText);
        return policy.AllowsInternet
            ? throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "AllowInternet cannot be combined with AllowDomains. To allow every public name, use AllowDomains(\"*\")"
            )
            : policy.Ranges.Select(static range => range.ToString());
    }

    private static void ApplyDefaults(ServiceSpec template)
    {
        TaskSpec task = template.Task;
        if (task.Container is { } container)
        {
            Resources limits = (task.Resources ??= new()).Limits ??= new();
            limits.MemoryBytes = limits.MemoryBytes > 0 ? limits.MemoryBytes : DefaultMemory;
            container.PidsLimit = container.PidsLimit != 0 ? container.PidsLimit : DefaultPids;
            container.StopGracePeriod ??= TimeSpan.Zero.ToDuration();
            if (task.Networks.Count == 0)
            {
                container.Labels.TryAdd(EgressPolicy.Label, EgressPolicy.NoneText);
            }
        }

        if (task.Resources is { } resources && resources.Limits?.MemoryBytes > 0 && (resources.Reservations?.MemoryBytes ?? 0) == 0)
        {
            (resources.Reservations ??= new()).MemoryBytes = resources.Limits.MemoryBytes;
        }
    }
}
