// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;

namespace Swarm.Core;

/// <summary>
/// Configures in-process work. Obtain an instance through <see cref="ServiceBuilder.Work(Action{WorkBuilder})"/>. Not thread-safe.
/// </summary>
public sealed class WorkBuilder
{
    private readonly InProcessSpec _spec;
    private readonly TaskSpec _task;

    internal WorkBuilder(InProcessSpec spec, TaskSpec task)
    {
        _spec = spec;
        _task = task;
    }

    /// <summary>Selects the work to run.</summary>
    /// <param name="name">The name that the application registered the work under.</param>
    /// <returns>This builder.</returns>
    public WorkBuilder Name(string name)
    {
        _spec.Name = name;
        return this;
    }

    /// <summary>Sets the arguments to pass to the work.</summary>
    /// <param name="arguments">The arguments, which replace any existing ones.</param>
    /// <returns>This builder.</returns>
    public WorkBuilder Arguments(params string[] arguments)
    {
        _spec.Args.Clear();
        _spec.Args.AddRange(arguments);
        return this;
    }

    /// <summary>Sets a configuration value for the work, overriding the application's configuration.</summary>
    /// <param name="name">The configuration key, for example <c>Queue:Name</c>.</param>
    /// <returns>This builder.</returns>
    public WorkBuilder Setting(string name, string value)
    {
        _spec.Settings[name] = value;
        return this;
    }

    /// <summary>Sets how long the work has to finish after it is asked to stop.</summary>
    /// <param name="time">A duration from zero to 1 day. If unset, the executor's setting applies, which defaults to 10 seconds.</param>
    /// <returns>This builder.</returns>
    public WorkBuilder StopGracePeriod(TimeSpan time)
    {
        _spec.StopGracePeriod = Duration.FromTimeSpan(time);
        return this;
    }

    /// <summary>Gives the work access to a secret.</summary>
    /// <param name="name">The secret's name or ID.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public WorkBuilder Secret(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Secret, name);
        return this;
    }

    /// <summary>Gives the work access to a config.</summary>
    /// <param name="name">The config's name or ID.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public WorkBuilder Config(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Config, name);
        return this;
    }

    /// <summary>Gives the work access to a cluster volume. Use <c>InProcessTaskContext.GetVolumePath</c> to get its path.</summary>
    /// <param name="name">The volume name, or <c>group:NAME</c> for any volume in a group.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public WorkBuilder ClusterVolume(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Volume, name);
        return this;
    }
}
