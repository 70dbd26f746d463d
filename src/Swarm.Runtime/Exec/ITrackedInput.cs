// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A controller that can lose a task's input, and relies on the agent to remember what was delivered.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITrackedInput
{
    /// <summary>
    /// Gets whether the files that were written before the start are gone. The program has not run, and starts fail with a temporary error
    /// until the files are written again. Thread-safe.
    /// </summary>
    bool HasLostFiles { get; }

    /// <summary>Called once, before the controller attaches, starts or waits. Must not block or throw.</summary>
    /// <param name="saved">What an earlier controller last saved.</param>
    /// <param name="save">Persists the progress from any thread. Returns false if the task or the agent is stopping.</param>
    /// <param name="hasFiles">True if an earlier controller has received the task's input files.</param>
    void TrackInput(InputProgress saved, Func<InputProgress, Task<bool>> save, bool hasFiles = false);
}

/// <summary>How much of a run's standard input has been sent.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum InputProgress
{
    /// <summary>No input has been sent.</summary>
    Unsent,

    /// <summary>An unknown amount of input has been sent.</summary>
    Sending,

    /// <summary>All input has been sent.</summary>
    Sent,
}
