// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Lets controllers continue with the other objects if the work on one object fails.</summary>
internal static class ControllerContextExtensions
{
    /// <summary>Runs a transaction about an object. If it fails, the error is logged and the object is skipped.</summary>
    /// <param name="context">The context of the controller.</param>
    /// <param name="update">Reads and writes the state.</param>
    /// <returns>False if the controller cannot write more in this turn. Then try again in the next turn.</returns>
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

    /// <summary>Calls a method for each object of a kind. If the method throws, the error is logged and the object is skipped.</summary>
    public static void ForEach<T>(this IControllerInitContext context, Action<T> take)
        where T : class, IStoreObject => ForEach(context, context.Head.All<T>(), take);

    /// <summary>Does the same for the resources of one kind. Never read all resources: a queue can have a million of them.</summary>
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
