// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

#pragma warning disable RS0026 // The overloads differ in a required parameter.
public partial class SwarmClient
{
    /// <summary>Gets the operations for starting runs in the background, and for finding them by ID.</summary>
    public virtual RunOperations Runs => field ??= new RunOperations(this);

    /// <summary>Runs a container or a process at most once, waits for it to exit, and removes it.</summary>
    /// <param name="run">What to run. Start with <see cref="RunBuilder.Image"/> or <see cref="RunBuilder.Process"/>.</param>
    /// <param name="cancellationToken">Kills the run.</param>
    /// <returns>The outcome, exit code, output and files. A nonzero exit code is not an exception.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The spec is invalid, the caller lacks permission, or the cluster is unreachable.</exception>
    public virtual Task<RunResult> RunAsync(RunBuilder run, CancellationToken cancellationToken = default) =>
        RunAsync(run, new RunOptions(), cancellationToken);

    /// <summary>Runs a container or a process at most once, or attaches to the run with the same ID, and waits for it to exit.</summary>
    /// <param name="run">What to run. Start with <see cref="RunBuilder.Image"/> or <see cref="RunBuilder.Process"/>.</param>
    /// <param name="options">The ID, and where to send output and files.</param>
    /// <param name="cancellationToken">
    /// Detaches from a run that has an ID, and kills one that has none. To start a run and return, use <see cref="Runs"/>.
    /// </param>
    /// <returns>The outcome, exit code, output and files. A nonzero exit code is not an exception.</returns>
    /// <exception cref="Swarm.Core.SwarmException">
    /// The spec is invalid, the caller lacks permission, the cluster is unreachable, the ID was used with a different spec (AlreadyExists),
    /// or the result has expired (FailedPrecondition).
    /// </exception>
    public virtual Task<RunResult> RunAsync(RunBuilder run, RunOptions options, CancellationToken cancellationToken = default) =>
        Runs.RunAsync(run, options, cancellationToken);
}
#pragma warning restore RS0026
