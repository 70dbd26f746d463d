// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Runtime.Internal;

/// <summary>A controller that streams a run's standard input, and relies on the agent to remember how far it got.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public interface ITrackedInput
{
    /// <summary>Called once, before the controller attaches, starts or waits. Must not block or throw.</summary>
    /// <param name="saved">What an earlier controller last saved.</param>
    /// <param name="save">Persists the progress from any thread. Returns false if the task or the agent is stopping.</param>
    void TrackInput(InputProgress saved, Func<InputProgress, Task<bool>> save);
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
