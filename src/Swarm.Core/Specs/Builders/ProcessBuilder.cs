// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// Sets the options of processes. <see cref="ServiceBuilder.Process(Action{ProcessBuilder})"/> creates it. Not thread-safe.
/// </summary>
public sealed class ProcessBuilder
{
    private readonly ProcessSpec _spec;
    private readonly TaskSpec _task;

    internal ProcessBuilder(ProcessSpec spec, TaskSpec task)
    {
        _spec = spec;
        _task = task;
    }

    private bool AllowsTemplates { get; init; }

    /// <summary>Sets options whose strings are templates, such as <c>{{.Task.Slot}}</c>. Everywhere else, strings are literal.</summary>
    /// <param name="configure">Sets environment values and the working directory.</param>
    /// <remarks>Never pass untrusted input here: templates can read the task's secrets.</remarks>
    /// <returns>This builder.</returns>
    public ProcessBuilder WithTemplates(Action<ProcessBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(configure);
        configure(new ProcessBuilder(_spec, _task) { AllowsTemplates = true });
        return this;
    }

    /// <summary>Changes the message directly. Use this method for options that have no other method.</summary>
    /// <remarks>Nothing is escaped, so nodes expand templates in these values.</remarks>
    /// <param name="change">Changes the message in place.</param>
    /// <returns>This builder.</returns>
    public ProcessBuilder Change(Action<ProcessSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>Sets the program and its arguments.</summary>
    /// <param name="command">The path of the program on the nodes. A name without a slash is searched in the PATH of the node.</param>
    /// <param name="arguments">The arguments. They replace the existing arguments. No shell is used.</param>
    /// <returns>This builder.</returns>
    public ProcessBuilder Command(string command, params string[] arguments)
    {
        _spec.Command = command;
        _spec.Args.Clear();
        _spec.Args.AddRange(arguments);
        return this;
    }

    /// <summary>Sets an environment variable.</summary>
    /// <param name="name">The name. Must not be empty.</param>
    /// <param name="value">The value. It is literal, except within <see cref="WithTemplates"/>.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty or contains '='.</exception>
    public ProcessBuilder Env(string name, string value)
    {
        GenericWork.SetVariable(_spec.Env, name, ToTemplate(value));
        return this;
    }

    /// <summary>Sets the working directory.</summary>
    /// <param name="path">An absolute path. By default, each task has its own directory.</param>
    /// <returns>This builder.</returns>
    public ProcessBuilder Directory(string path) => Change(spec => spec.Dir = ToTemplate(path));

    /// <summary>Sets the user of the process.</summary>
    /// <param name="user">USER or USER:GROUP, as names or numbers. The node can have a default.</param>
    /// <returns>This builder.</returns>
    public ProcessBuilder User(string user) => Change(spec => spec.User = user);

    /// <summary>Sets the time between the stop signal and the kill signal.</summary>
    /// <param name="time">The time. Must not be negative. Default: 10 s.</param>
    /// <returns>This builder.</returns>
    public ProcessBuilder StopGracePeriod(TimeSpan time) => Change(spec => spec.StopGracePeriod = Duration.FromTimeSpan(time));

    /// <summary>
    /// Keeps the task in the state STARTING until the process has written a port to the file in <c>SWARM_PORTS_FILE</c>. So an update
    /// continues only when the new task responds.
    /// </summary>
    /// <returns>This builder.</returns>
    public ProcessBuilder RunningWhenListening() => Change(static spec => spec.RunningWhenListening = true);

    /// <summary>Gives the process access to a secret.</summary>
    /// <param name="name">The name or id of the secret.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ProcessBuilder Secret(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Secret, name);
        return this;
    }

    /// <summary>Gives the process access to a config.</summary>
    /// <param name="name">The name or id of the config.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ProcessBuilder Config(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Config, name);
        return this;
    }

    /// <summary>
    /// Gives the process a cluster volume. Its path is in an environment variable, for example <c>SWARM_VOLUME_DATA</c> for the volume
    /// <c>data</c>.
    /// </summary>
    /// <param name="name">The name or id of the volume, or <c>group:NAME</c> for any volume of a group.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ProcessBuilder ClusterVolume(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Volume, name);
        return this;
    }

    private string ToTemplate(string text) => AllowsTemplates ? text : TaskTemplate.Escape(text);
}
