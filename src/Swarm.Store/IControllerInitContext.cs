// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Store;

/// <summary>The state and operations available to a controller at the start of a leadership term.</summary>
public interface IControllerInitContext
{
    /// <summary>Gets the state at the start of the term.</summary>
    IStoreReader Head { get; }

    /// <summary>Gets the current time.</summary>
    DateTimeOffset Now { get; }

    /// <summary>Gets <see cref="Now"/> along with the clock adjustments needed to compare it with stored timestamps.</summary>
    ControllerTime Time { get; }

    /// <summary>Sets a timer for this controller, or reschedules it if it already exists.</summary>
    /// <param name="key">The name of the timer. It must be unique within the controller.</param>
    /// <param name="due">The due time. If it has passed, the timer fires in the next turn.</param>
    void SetTimer(string key, DateTimeOffset due);

    /// <summary>
    /// Logs a failure to process an object, once per object version, so that the controller can move on to the next one. Use this method as
    /// an exception filter: <c>catch (Exception e) when (context.TrySkip(subject, e))</c>.
    /// </summary>
    /// <returns>True if the object can be skipped, or false for an internal store error, which must not be caught.</returns>
    bool TrySkip(IStoreObject subject, Exception error);
}
