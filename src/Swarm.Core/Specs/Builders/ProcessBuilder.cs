// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// Configures a service's processes. Obtain an instance through <see cref="ServiceBuilder.Process(Action{ProcessBuilder})"/>. Not
/// thread-safe.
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

    /// <summary>Modifies the underlying spec directly, for options that the builder does not expose.</summary>
    /// <remarks>Nothing is escaped, so nodes expand templates in these values.</remarks>
    /// <param name="change">A callback that modifies the spec in place.</param>
    /// <returns>This builder.</returns>
    public ProcessBuilder Configure(Action<ProcessSpec> change)
    {
        ArgumentNullException.ThrowIfNull(change);
        change(_spec);
        return this;
    }

    /// <summary>Sets the executable and its arguments.</summary>
    /// <param name="command">The executable's path on the nodes. A name without a slash is resolved using the node's PATH.</param>
    /// <param name="arguments">The arguments, which replace any existing ones. They are not interpreted by a shell.</param>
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
    public ProcessBuilder Directory(string path) => Configure(spec => spec.Dir = ToTemplate(path));

    /// <summary>Sets the user that the process runs as.</summary>
    /// <param name="user">USER or USER:GROUP, as names or numeric IDs. The node may define a default.</param>
    /// <returns>This builder.</returns>
    public ProcessBuilder User(string user) => Configure(spec => spec.User = user);

    /// <summary>Sets how long to wait after the stop signal before killing the process.</summary>
    /// <param name="time">A non-negative duration. The default is 10 seconds.</param>
    /// <returns>This builder.</returns>
    public ProcessBuilder StopGracePeriod(TimeSpan time) => Configure(spec => spec.StopGracePeriod = Duration.FromTimeSpan(time));

    /// <summary>
    /// Keeps the task in the STARTING state until the process writes a port to the file named by <c>SWARM_PORTS_FILE</c>, so that rolling
    /// updates wait until the new task is listening.
    /// </summary>
    /// <returns>This builder.</returns>
    public ProcessBuilder RunningWhenListening() => Configure(static spec => spec.RunningWhenListening = true);

    /// <summary>Gives the process access to a secret.</summary>
    /// <param name="name">The secret's name or ID.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ProcessBuilder Secret(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Secret, name);
        return this;
    }

    /// <summary>Gives the process access to a config.</summary>
    /// <param name="name">The config's name or ID.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ProcessBuilder Config(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Config, name);
        return this;
    }

    /// <summary>
    /// Gives the process access to a cluster volume. The path is passed in an environment variable, such as <c>SWARM_VOLUME_DATA</c> for a
    /// volume named <c>data</c>.
    /// </summary>
    /// <param name="name">The volume's name or ID, or <c>group:NAME</c> for any volume in a group.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentException">The name is empty.</exception>
    public ProcessBuilder ClusterVolume(string name)
    {
        GenericWork.AddReference(_task, ResourceType.Volume, name);
        return this;
    }

    private string ToTemplate(string text) => AllowsTemplates ? text : TaskTemplate.Escape(text);
}
