// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Helpers that let a controller skip a failing object and continue with the rest.</summary>
internal static class ControllerContextExtensions
{
    /// <summary>Runs a transaction for an object. On failure, logs the error and skips the object.</summary>
    /// <param name="context">The controller context.</param>
    /// <param name="update">The transaction body.</param>
    /// <returns>False if this turn has no room for more writes, in which case the caller should retry next turn.</returns>
    public static bool TryUpdateOrSkip(this IControllerContext context, IStoreObject subject, Action<IStoreTransaction> update)
    {
        try
        {
            return context.TryUpdate(update);
        }
        catch (SwarmException e)
        {
            context.ReportError(e);
            return true;
        }
        catch (Exception e) when (context.TrySkip(subject, e))
        {
            return true;
        }
    }

    /// <summary>Invokes a callback for each object of a kind, logging and skipping any for which it throws.</summary>
    public static void ForEach<T>(this IControllerInitContext context, Action<T> take)
        where T : class, IStoreObject => ForEach(context, context.Head.All<T>(), take);

    /// <summary>
    /// Invokes a callback for each resource of one kind, logging and skipping failures. Never enumerate all resources: a job queue can hold
    /// a million.
    /// </summary>
    public static void ForEachResource(this IControllerInitContext context, string kind, Action<Resource> take) =>
        ForEach(context, context.Head.ResourcesByKind(kind), take);

    private static void ForEach<T>(IControllerInitContext context, IEnumerable<T> objects, Action<T> take)
        where T : class, IStoreObject
    {
        foreach (T stored in objects)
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
