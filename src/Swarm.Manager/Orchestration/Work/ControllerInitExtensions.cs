// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Orchestration.Work;

/// <summary>Loads the stored objects when a controller is initialised.</summary>
internal static class ControllerInitExtensions
{
    /// <summary>Calls a method for each object of a kind. If the method throws, the error is logged and the object is skipped.</summary>
    public static void ForEach<T>(this IControllerInitContext context, Action<T> take)
        where T : class, IStoreObject
    {
        foreach (T stored in context.Head.All<T>())
        {
            try
            {
                take(stored);
            }
            catch (Exception e) when (context.TrySkip(stored, e))
            {
                // TrySkip has logged the error. Continue with the other objects.
            }
        }
    }
}
