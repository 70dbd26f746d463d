// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Swarm.Runtime;

namespace Swarm.Jobs;

/// <summary>Registers claim-based work with a host: queues, keyed work, leader-only work and locks.</summary>
internal static class ClaimRegistration
{
    /// <summary>
    /// Validates a new work name and registers the shared services. The caller registers the <see cref="ClaimWork"/> itself.
    /// </summary>
    /// <returns>The work ID.</returns>
    public static string AddClaims(this ISwarmBuilder builder, WorkKind kind, string name, Type? type)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(name);
        if (!ClaimIds.IsValidName(kind, name))
        {
            throw new ArgumentException($"'{name}' is not a valid work name. Use {ClaimIds.DescribeValidNames(kind)}.", nameof(name));
        }

        var added = new Registration(ClaimIds.OfWork(kind, name), kind, type);
        List<Registration> earlier = [.. builder.Services.Select(static s => s.ImplementationInstance).OfType<Registration>()];
        if (earlier.Find(added.ConflictsWith) is { } conflict)
        {
            throw new ArgumentException(
                $"The application already has {ClaimIds.Describe(conflict.Id)}. Use a different name and type.",
                nameof(name)
            );
        }

        if (earlier.Count == ClaimLimits.MaxOffers)
        {
            throw new InvalidOperationException(
                $"An application can have at most {ClaimLimits.MaxOffers} kinds of work. Use keyed work for more."
            );
        }

        builder.Services.AddSingleton(added);
        if (earlier.Count == 0)
        {
            builder.Services.TryAddSingleton(ClaimHostFeature.CreateRunner);
            builder.AddJobs().AddHostFeature<ClaimHostFeature>();
        }

        return added.Id;
    }

    /// <summary>Gets all registered work, including former names, which are only known once the options have been read.</summary>
    /// <exception cref="InvalidOperationException">A name is used twice, or there are too many.</exception>
    public static List<ClaimWork> GetAllWork(IServiceProvider services)
    {
        List<ClaimWork> all = [.. services.GetServices<ClaimWork>()];
        foreach (ClaimWork alias in all.SelectMany(static work => work.Aliases).ToList())
        {
            if (all.Find(work => work.Offer.Work == alias.Offer.Work)?.Offer is { } other)
            {
                string owner = ClaimIds.Describe(other.RenamedTo.Length > 0 ? other.RenamedTo : other.Work);
                throw new InvalidOperationException(
                    $"'{ClaimIds.GetName(other.Work)}' cannot be a former name of {ClaimIds.Describe(alias.Offer.RenamedTo)}, "
                        + $"because {owner} already uses it. Remove it from JobOptions.FormerNames."
                );
            }

            all.Add(alias);
        }

        return all.Count <= ClaimLimits.MaxOffers
            ? all
            : throw new InvalidOperationException(
                $"An application can have at most {ClaimLimits.MaxOffers} kinds of work, including former names. Remove unused ones."
            );
    }

    /// <exception cref="InvalidOperationException">The type is also registered with <c>AddHostedService</c>.</exception>
    public static void RequireNoHostedService<T>(IServiceCollection services, string method)
    {
        if (services.Any(static s => s.ServiceType == typeof(IHostedService) && !s.IsKeyedService && s.ImplementationType == typeof(T)))
        {
            throw new InvalidOperationException(
                $"{typeof(T).Name} was added with both {method} and AddHostedService, so it would also run on every host. "
                    + "Remove AddHostedService."
            );
        }
    }

    private sealed record Registration(string Id, WorkKind Kind, Type? Type)
    {
        public bool ConflictsWith(Registration other) => other.Id == Id || (Type is not null && other.Type == Type && other.Kind == Kind);
    }
}
