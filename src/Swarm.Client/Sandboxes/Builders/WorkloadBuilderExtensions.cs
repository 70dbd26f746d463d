// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.Contracts;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Client;

#pragma warning disable RS0026 // The overloads differ in a required parameter.
/// <summary>The settings of runs and sandboxes. Each method returns a new builder, and exists only for the builders that it applies to.</summary>
/// <remarks>All strings are literal. Durations must be positive, and at most 30 days.</remarks>
public static partial class WorkloadBuilderExtensions
{
    private const string ReservedPrefix = "swarm.ext.v1.";

    /// <summary>Sets the program, replacing an image's entrypoint and arguments. No shell is involved.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="program">A path, or a name to look up in <c>PATH</c>.</param>
    /// <param name="arguments">Its arguments.</param>
    [Pure]
    public static T Command<T>(this T builder, string program, params string[] arguments)
        where T : WorkloadBuilder => builder.Change(c => c.Command([program, .. arguments]), p => p.Command(program, arguments));

    /// <summary>Sets an environment variable.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="name">The name.</param>
    /// <param name="value">The value. It is stored in the cluster, so pass large or secret data as a file instead.</param>
    [Pure]
    public static T Env<T>(this T builder, string name, string value)
        where T : WorkloadBuilder => builder.Change(c => c.Env(name, value), p => p.Env(name, value));

    /// <summary>Sets the working directory. Default: the image's, or a new directory for a process.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="path">An absolute path. If a container lacks it, it is created for the user.</param>
    [Pure]
    public static T Directory<T>(this T builder, string path)
        where T : WorkloadBuilder => builder.Change(c => c.Configure(spec => spec.Dir = path), p => p.Directory(path));

    /// <summary>Sets the user. Default: the image's, or the process executor's.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="user">A name or uid, with an optional <c>:group</c>.</param>
    [Pure]
    public static T User<T>(this T builder, string user)
        where T : WorkloadBuilder => builder.Change(c => c.User(user), p => p.User(user));

    /// <summary>Adds a text file before the program starts.</summary>
    /// <remarks>Unlike later file operations, input files can pass through the image's symbolic links to directories.</remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="path">An absolute path, or one relative to the working directory. Missing directories are created.</param>
    /// <param name="content">The text, which is written as UTF-8.</param>
    /// <exception cref="ArgumentException">The path is invalid, or the text has a lone surrogate.</exception>
    [Pure]
    public static T File<T>(this T builder, string path, string content)
        where T : WorkloadBuilder => builder.File(path, LoneSurrogates.ToUtf8(content));

    /// <summary>Adds a file before the program starts.</summary>
    /// <remarks>Unlike later file operations, input files can pass through the image's symbolic links to directories.</remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="path">An absolute path, or one relative to the working directory. Missing directories are created.</param>
    /// <param name="content">The bytes. They are not copied, so do not modify them.</param>
    /// <param name="executable">Whether the mode is 0755 instead of 0644.</param>
    [Pure]
    public static T File<T>(this T builder, string path, byte[] content, bool executable = false)
        where T : WorkloadBuilder
    {
        LocalFiles.CheckTaskPath(path);
        ArgumentNullException.ThrowIfNull(content);
        var mode = (UnixFileMode)(executable ? 0b111_101_101 : 0b110_100_100);
        return builder.AddFiles(() =>
            [
                new TaskFile(path)
                {
                    Content = new MemoryStream(content),
                    Length = content.Length,
                    Mode = mode,
                },
            ]
        );
    }

    /// <summary>Streams a local file or directory of any size into the task before the program starts.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="localPath">The file or directory. Symbolic links in it are copied as links.</param>
    /// <param name="path">Its path in the task.</param>
    [Pure]
    public static T Copy<T>(this T builder, string localPath, string path)
        where T : WorkloadBuilder
    {
        LocalFiles.CheckTaskPath(path);
        string fullPath = Path.GetFullPath(localPath);
        return builder.AddFiles(() => LocalFiles.Read(fullPath, path));
    }

    /// <summary>Sets resource limits. The memory is also reserved, unless <see cref="Reserve"/> says otherwise.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="cpus">The number of CPUs, such as 0.5, and at least 0.001. Default: a fair share of the node.</param>
    /// <param name="memory">The memory, such as <c>256m</c>. Default: 512 MiB for a container, and no limit for a process.</param>
    [Pure]
    public static T Limit<T>(this T builder, double? cpus = null, string? memory = null)
        where T : WorkloadBuilder
    {
        ArgumentOutOfRangeException.ThrowIfZero(cpus ?? 1, nameof(cpus));
        T next = builder.Configure(task => task.Limit(cpus, memory));
        TaskSpec spec = next.Template.Task;
        if (memory is not null && spec.Container is not null && spec.Resources?.Limits?.MemoryBytes == 0)
        {
            throw new ArgumentOutOfRangeException(nameof(memory), memory, "Containers always have a memory limit. Pass a size such as 2g.");
        }

        return next;
    }

    /// <summary>Sets what the scheduler sets aside. Reserve less than the limit to overcommit a node.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="cpus">The number of CPUs. Default: none.</param>
    /// <param name="memory">The memory, such as <c>64m</c>. Default: the memory limit.</param>
    [Pure]
    public static T Reserve<T>(this T builder, double? cpus = null, string? memory = null)
        where T : WorkloadBuilder => builder.Configure(task => task.Reserve(cpus, memory));

    /// <summary>Restricts the nodes that can run it.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="expression">A constraint such as <c>node.labels.disk==ssd</c>.</param>
    [Pure]
    public static T Constraint<T>(this T builder, string expression)
        where T : WorkloadBuilder => builder.Configure(task => task.Constraint(expression));

    /// <summary>Runs it only on nodes that are reserved under a name.</summary>
    /// <remarks>
    /// Reserving an existing worker stops its other tasks, including sandboxes. A manager that restarts with a reservation runs no tasks,
    /// and is degraded until you demote it.
    /// </remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="name">The name of the reservation.</param>
    [Pure]
    public static T OnReservedNodes<T>(this T builder, string name)
        where T : WorkloadBuilder => builder.Configure(task => task.OnReservedNodes(name));

    /// <summary>Adds a label that <see cref="SandboxOperations.ListAsync"/> can filter by.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="name">The name. The prefix <c>swarm.ext.v1.</c> is reserved.</param>
    /// <param name="value">The value.</param>
    [Pure]
    public static T Label<T>(this T builder, string name, string value)
        where T : WorkloadBuilder
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return name.StartsWith(ReservedPrefix, StringComparison.Ordinal)
            ? throw new ArgumentException($"The label prefix '{ReservedPrefix}' is reserved. Choose another name.", nameof(name))
            : builder.Configure(task => task.Label(name, value));
    }

    /// <summary>Sets how long to wait for a node that has room and can enforce the restrictions. Default: 1 minute.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="timeout">The timeout, measured from creation.</param>
    [Pure]
    public static T PlacementTimeout<T>(this T builder, TimeSpan timeout)
        where T : WorkloadBuilder => builder.With(next => next.PlacementLimit = WorkloadBuilder.CheckDuration(timeout));

    /// <summary>Sets how long the image pull, the input transfer and the readiness check may take in total. Default: 10 minutes.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="timeout">The timeout, measured from placement on a node.</param>
    [Pure]
    public static T StartTimeout<T>(this T builder, TimeSpan timeout)
        where T : WorkloadBuilder => builder.With(next => next.StartLimit = WorkloadBuilder.CheckDuration(timeout));

    /// <summary>Sets how long the node may be down before the task is reported as lost. Default: 2 minutes.</summary>
    /// <remarks>
    /// A node that is down for 24 hours loses its sandboxes regardless, and an ephemeral node loses them when it is removed. If a run times
    /// out while its node is away, its container stops 30 seconds later, and its files and unread output are lost. While the node is away,
    /// a sandbox's main program never blocks on its output. No container stops itself in less than 30 seconds.
    /// </remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="duration">The time from when the node is marked down. Allow for a restart of your application.</param>
    [Pure]
    public static T LostAfter<T>(this T builder, TimeSpan duration)
        where T : WorkloadBuilder => builder.With(next => next.OutageLimit = WorkloadBuilder.CheckDuration(duration));

    /// <summary>Sets task options that have no method here, such as a custom executor or generic resources.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="configure">Changes the options. Replicas, published ports, restarts and updates do not apply, and are rejected.</param>
    [EditorBrowsable(EditorBrowsableState.Advanced)]
    [Pure]
    public static T Configure<T>(this T builder, Action<ServiceBuilder> configure)
        where T : WorkloadBuilder
    {
        ArgumentNullException.ThrowIfNull(configure);
        ServiceSpec changed = builder.Template.Clone();
        configure(new ServiceBuilder(changed));
        var allowed = new ServiceSpec
        {
            Annotations = changed.Annotations,
            Task = changed.Task,
            ReplicatedJob = builder.Template.ReplicatedJob,
        };
        return changed.Equals(allowed) && changed.Task.Restart is null
            ? builder.With(next => next.Template = changed)
            : throw new ArgumentException(
                "Runs and sandboxes have no replicas, published ports, restarts or updates. Use Sandbox.ConnectAsync to reach a port, or create a service.",
                nameof(configure)
            );
    }

    internal static T Change<T>(this T builder, Action<ContainerBuilder> container, Action<ProcessBuilder> process)
        where T : WorkloadBuilder =>
        builder.Configure(task =>
        {
            if (builder is IContainerWorkload)
            {
                task.Container(container);
            }
            else
            {
                task.Process(process);
            }
        });

    private static T AddFiles<T>(this T builder, Func<IEnumerable<TaskFile>> source)
        where T : WorkloadBuilder => builder.With(next => next.Inputs = next.Inputs with { Sources = [.. next.Inputs.Sources, source] });

    private static T With<T>(this T builder, Action<T> change)
        where T : WorkloadBuilder
    {
        ArgumentNullException.ThrowIfNull(builder);
        var next = (T)builder.Clone();
        change(next);
        return next;
    }
}
