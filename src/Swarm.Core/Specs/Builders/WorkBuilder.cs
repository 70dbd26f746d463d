// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;

namespace Swarm.Core;

/// <summary>
/// Sets the options of work inside applications. <see cref="ServiceBuilder.Work(Action{WorkBuilder})"/> creates it. Not thread-safe.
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

    /// <summary>Sets the name of the work.</summary>
    /// <param name="name">The name under which the applications have registered the work.</param>
    /// <returns>This builder.</returns>
    public WorkBuilder Name(string name)
    {
        _spec.Name = name;
        return this;
    }

    /// <summary>Sets the arguments of the work.</summary>
    /// <param name="arguments">The arguments. They replace the existing arguments.</param>
    /// <returns>This builder.</returns>
    public WorkBuilder Arguments(params string[] arguments)
    {
        _spec.Args.Clear();
        _spec.Args.AddRange(arguments);
        return this;
    }

    /// <summary>Sets a value in the configuration of the work. It overrides the configuration of the application.</summary>
    /// <param name="name">The name of the value, for example <c>Queue:Name</c>.</param>
    /// <returns>This builder.</returns>
    public WorkBuilder Setting(string name, string value)
    {
        _spec.Settings[name] = value;
        return this;
    }

    /// <summary>Sets the time that the work has to end after a stop request.</summary>
    /// <param name="time">The time, from 0 to 1 day. Default: the setting of the node's executor, which is 10 s by default.</param>
    /// <returns>This builder.</returns>
    public WorkBuilder StopGracePeriod(TimeSpan time)
    {
        _spec.StopGracePeriod = Duration.FromTimeSpan(time);
        return this;
    }

    /// <summary>Gives the work access to a secret.</summary>
    /// <param name="name">The name or id of the secret.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public WorkBuilder Secret(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Secret, name);
        return this;
    }

    /// <summary>Gives the work access to a config.</summary>
    /// <param name="name">The name or id of the config.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public WorkBuilder Config(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Config, name);
        return this;
    }

    /// <summary>Gives the work a cluster volume. <c>InProcessTaskContext.GetVolumePath</c> returns its path.</summary>
    /// <param name="name">The name of the volume, or <c>group:NAME</c> for any volume of a group.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public WorkBuilder ClusterVolume(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Volume, name);
        return this;
    }
}
