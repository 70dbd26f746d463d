// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Store;

/// <summary>The state and the operations that a controller can use when a leadership term starts.</summary>
public interface IControllerInitContext
{
    /// <summary>Gets the state at the start of the term.</summary>
    IStoreReader Head { get; }

    /// <summary>Gets the current time.</summary>
    DateTimeOffset Now { get; }

    /// <summary>Gets <see cref="Now"/>, with the means to compare it with stored times.</summary>
    ControllerTime Time { get; }

    /// <summary>Sets a timer of this controller. If the timer exists, its due time changes.</summary>
    /// <param name="key">The name of the timer. It must be unique within the controller.</param>
    /// <param name="due">The due time. A time in the past means the next turn.</param>
    void SetTimer(string key, DateTimeOffset due);

    /// <summary>
    /// Logs that the controller cannot process an object, once for each version of the object. The controller can then continue with the
    /// next object. Use this method as an exception filter: <c>catch (Exception e) when (context.TrySkip(subject, e))</c>.
    /// </summary>
    /// <returns>
    /// True if the controller can skip the object. False if the exception is an internal error of the store, which must not be caught.
    /// </returns>
    bool TrySkip(IStoreObject subject, Exception error);
}
