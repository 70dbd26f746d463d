// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Contracts;
using Swarm.Core.Internal;

namespace Swarm.Client;

#pragma warning disable RS0026 // The overloads differ in a required parameter.
public static partial class WorkloadBuilderExtensions
{
    /// <summary>Sets a run's standard input. Default: empty.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="text">The text, which is sent as UTF-8.</param>
    /// <exception cref="ArgumentException">The text has a lone surrogate.</exception>
    [Pure]
    public static T Input<T>(this T builder, string text)
        where T : RunBuilder => builder.Input(LoneSurrogates.ToUtf8(text));

    /// <summary>Sets a run's standard input. Default: empty.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="bytes">Up to 64 MiB. They are not copied, so do not modify them.</param>
    [Pure]
    public static T Input<T>(this T builder, ReadOnlyMemory<byte> bytes)
        where T : RunBuilder
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(bytes.Length, TaskSettings.MaxInputBytes);
        return builder.With(next =>
        {
            next.Inputs = next.Inputs with { StandardInput = bytes };
            next.HasOpenInput = false;
        });
    }

    /// <summary>Keeps standard input open, so that you can stream it with <see cref="ProgramHandle.WriteInputAsync(ReadOnlyMemory{byte}, CancellationToken)"/>.</summary>
    /// <remarks>This replaces any fixed input.</remarks>
    [Pure]
    public static T OpenInput<T>(this T builder)
        where T : RunBuilder, IContainerWorkload =>
        builder.With(static next =>
        {
            next.Inputs = next.Inputs with { StandardInput = default };
            next.HasOpenInput = true;
        });

    /// <summary>Returns a file or a directory tree in <see cref="RunResult.Files"/> after a run.</summary>
    /// <remarks>
    /// A run collects up to 10,000 entries and 4 million characters of paths, and stops collecting a path at the first file over a limit.
    /// Items that are unreadable, nested 128 levels deep or not named in UTF-8 are listed in <see cref="RunResult.SkippedFiles"/>.
    /// </remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="path">An absolute path, or one relative to the working directory. Wildcards are not expanded.</param>
    [Pure]
    public static T Collect<T>(this T builder, string path)
        where T : RunBuilder
    {
        LocalFiles.CheckTaskPath(path);
        return builder.With(next => next.CollectedPaths = [.. next.CollectedPaths, path]);
    }

    /// <summary>Sets how long a run may take before its node kills it. Default: 10 minutes.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="timeout">The time from the program's start.</param>
    [Pure]
    public static T Timeout<T>(this T builder, TimeSpan timeout)
        where T : RunBuilder => builder.With(next => next.TimeLimit = WorkloadBuilder.CheckDuration(timeout));

    /// <summary>Sets how much of each of a run's output streams is kept. Default: 16 MiB.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="bytes">From 0 to 1 GiB.</param>
    [Pure]
    public static T MaxOutput<T>(this T builder, long bytes)
        where T : RunBuilder => builder.With(next => next.OutputLimit = WorkloadBuilder.CheckMaxOutput(bytes));

    /// <summary>Sets how long a finished run's output and files stay available to callers. Default: 10 minutes.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="duration">The time from the program's exit, at least 1 second. It is extended while a caller is reading.</param>
    [Pure]
    public static T KeepResult<T>(this T builder, TimeSpan duration)
        where T : RunBuilder
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.FromSeconds(1));
        return builder.With(next => next.Lifetime = WorkloadBuilder.CheckDuration(duration));
    }

    /// <summary>Makes a sandbox ready only once it accepts TCP connections. Default: once it has started, and passed any health check.</summary>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="port">The port, from 1 to 65,535.</param>
    [Pure]
    public static T ReadyOnPort<T>(this T builder, int port)
        where T : SandboxBuilder
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(port);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(port, ushort.MaxValue);
        return builder.With(next => next.ReadyPort = port);
    }

    /// <summary>Sets a sandbox's lifetime, which <see cref="Sandbox.ExtendAsync"/> can extend. It then expires even while in use.</summary>
    /// <remarks>By default, a sandbox with <c>SuspendWhenIdle</c> never expires, and any other expires an hour after its last use.</remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="lifetime">The time from its creation or claim.</param>
    [Pure]
    public static T ExpireAfter<T>(this T builder, TimeSpan lifetime)
        where T : SandboxBuilder =>
        builder.With(next =>
        {
            next.Lifetime = WorkloadBuilder.CheckDuration(lifetime);
            next.IsLifetimeChosen = true;
        });

    /// <summary>
    /// Stops a sandbox when nobody is using it, and keeps its files. The next command, file call or connection resumes it.
    /// </summary>
    /// <remarks>
    /// <para>
    /// The sandbox is also suspended if it stops for any other reason, such as a reboot. It expires only if you give it a lifetime. This
    /// can't be combined with <c>InMemory</c>, networks, cluster volumes or generic resources.
    /// </para>
    /// <para>
    /// At a suspension, processes get SIGTERM and are killed after the stop grace period, or 10 seconds if that is zero or unset. The main
    /// program gets its own stop signal, and a command with a terminal also gets SIGHUP. When Docker or the machine stops, they get no
    /// signal, and a power loss can lose recent writes.
    /// </para>
    /// <para>
    /// A resume provides secrets and configs again, and fails if one has been removed. It doesn't write input files again. It throws
    /// Unavailable if the node is paused, if it is drained and the sandbox can't move, or if the main program can't become ready. If the
    /// main program exceeds a disk limit within a minute of a resume, the sandbox keeps running without it, so that you can delete files.
    /// </para>
    /// <para>
    /// The sandbox fails to start if a top-level mount point is a symbolic link in the image, or if a socket or device is mounted there.
    /// </para>
    /// <para>
    /// A proxied request, <c>GetUsageAsync</c>, <c>GetOrCreateAsync</c> and <c>ClaimAsync</c> also resume the sandbox, but listing its
    /// commands or reading a result doesn't. A call that coincides with an idle suspension waits, and then resumes it. The first call after
    /// half of the timeout needs a leader, so it waits through an election.
    /// </para>
    /// <para>
    /// A resume waits up to <c>PlacementTimeout</c> for room or for a node that is down. Then it throws Unavailable, and the sandbox is
    /// suspended again. If the node goes down while the sandbox runs, calls throw Unavailable after <c>LostAfter</c>. Neither loses files.
    /// </para>
    /// <para>
    /// A suspension syncs the root file system. A pool's instance can be suspended once it is claimed. Egress policies work as usual.
    /// </para>
    /// </remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="timeout">The time without activity, at least 1 second. Suspending can take up to 25% longer.</param>
    [Pure]
    public static T SuspendWhenIdle<T>(this T builder, TimeSpan timeout)
        where T : SandboxBuilder, IContainerWorkload
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.FromSeconds(1));
        return builder.With(next => next.SuspendAfter = WorkloadBuilder.CheckDuration(timeout));
    }

    /// <summary>Removes a sandbox when nobody is using it. Default: no idle timeout.</summary>
    /// <remarks>With <c>SuspendWhenIdle</c>, this is how long the sandbox may stay suspended.</remarks>
    /// <param name="builder">The builder, which is not changed.</param>
    /// <param name="timeout">The time without activity, at least 1 second. Removal can take up to 25% longer.</param>
    [Pure]
    public static T ExpireWhenIdle<T>(this T builder, TimeSpan timeout)
        where T : SandboxBuilder
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(timeout, TimeSpan.FromSeconds(1));
        return builder.With(next => next.IdleTimeout = WorkloadBuilder.CheckDuration(timeout));
    }
}
