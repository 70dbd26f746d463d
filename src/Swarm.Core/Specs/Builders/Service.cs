// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Specs;

/// <summary>Creates builders for the specs of services.</summary>
/// <example><c>Service.Replicated("web", 3).Image("nginx:alpine").PublishOnHost(30000, 80)</c></example>
public static class Service
{
    /// <summary>Creates a service with a fixed number of tasks.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <param name="replicas">The number of tasks. Must not be negative. Default: 1.</param>
    /// <returns>A builder. Define the work next, for example with <see cref="ServiceBuilder.Image"/>.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The number is negative.</exception>
    public static ServiceBuilder Replicated(string name, int replicas = 1) => Create(name).Mode("replicated").Replicas(replicas);

    /// <summary>Creates a service with one task on each suitable node.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <returns>A builder. Define the work next, for example with <see cref="ServiceBuilder.Image"/>.</returns>
    public static ServiceBuilder Global(string name) => Create(name).Mode("global");

    /// <summary>Creates a job whose tasks run until they complete. Each change of a job starts it again.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <param name="completions">The number of tasks that must complete. Must not be negative. Default: 1.</param>
    /// <param name="maxConcurrent">The maximum number of tasks at the same time. 0 means no limit. Default: all.</param>
    /// <returns>A builder. Define the work next, for example with <see cref="ServiceBuilder.Image"/>.</returns>
    /// <exception cref="ArgumentOutOfRangeException">A number is negative.</exception>
    public static ServiceBuilder ReplicatedJob(string name, int completions = 1, int? maxConcurrent = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(completions);
        ArgumentOutOfRangeException.ThrowIfNegative(maxConcurrent ?? 0, nameof(maxConcurrent));
        ServiceBuilder job = Create(name).Mode("replicated-job", (ulong)completions);
        return maxConcurrent is { } max ? job.Change(spec => spec.ReplicatedJob.MaxConcurrent = (ulong)max) : job;
    }

    /// <summary>Creates a job that runs one task to its completion on each suitable node. Each change of a job starts it again.</summary>
    /// <param name="name">The name: up to 63 letters, digits, '-' and '_'.</param>
    /// <returns>A builder. Define the work next, for example with <see cref="ServiceBuilder.Image"/>.</returns>
    public static ServiceBuilder GlobalJob(string name) => Create(name).Mode("global-job");

    /// <summary>Creates a builder that changes an existing spec. Settings that the builder does not know stay the same.</summary>
    /// <param name="spec">The spec. It does not change.</param>
    /// <returns>A builder with a copy of the spec.</returns>
    public static ServiceBuilder From(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return new ServiceBuilder(spec.Clone());
    }

    private static ServiceBuilder Create(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return new ServiceBuilder(new ServiceSpec { Annotations = new Annotations { Name = name } });
    }
}
