// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Testing;
using Xunit.Sdk;

namespace Swarm.Tests;

/// <summary>Gives the nodes of a test the same ids in each run. Each node of a test gets other ids. Thread-safe.</summary>
internal static class TestIds
{
    private static readonly ConditionalWeakTable<ITest, StrongBox<ulong>> Counters = [];

    /// <summary>Gets the next seed of the current test: 1, 2, 3 and so on.</summary>
    public static ulong NextSeed()
    {
        ITest test = TestContext.Current.Test
            ?? throw new InvalidOperationException("Only a running test can create nodes with fixed ids.");
        return Interlocked.Increment(ref Counters.GetOrCreateValue(test).Value);
    }

    /// <summary>Creates the generator for one node.</summary>
    public static IIdGenerator Create() => new SeededIdGenerator(new SeededRandom(NextSeed()));

    /// <summary>Adds the generator for the node of a host. Under Wine, it also replaces the certificates and TLS.</summary>
    public static IServiceCollection AddFixedIds(this IServiceCollection services)
    {
        if (TestIssuer.IsWine)
        {
            services.AddSingleton(TestIssuer.Instance);
            services.AddSingleton<INodeTransport>(new PlainTransport(NullLoggerFactory.Instance));
        }

        return services.AddSingleton(Create());
    }
}
