// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Testing;
using Xunit.Sdk;

namespace Swarm.Tests;

/// <summary>Generates IDs that are stable across runs but distinct for each node in a test. This type is thread-safe.</summary>
internal static class TestIds
{
    private static readonly ConditionalWeakTable<ITest, StrongBox<ulong>> Counters = [];

    /// <summary>Gets the current test's next seed, counting from 1.</summary>
    public static ulong NextSeed()
    {
        ITest test = TestContext.Current.Test
            ?? throw new InvalidOperationException("Only a running test can create nodes with fixed ids.");
        return Interlocked.Increment(ref Counters.GetOrCreateValue(test).Value);
    }

    /// <summary>Creates the ID generator for one node.</summary>
    public static IIdGenerator Create() => new SeededIdGenerator(new SeededRandom(NextSeed()));

    /// <summary>
    /// Registers a deterministic ID generator. Under Wine, also registers a simulated certificate issuer and a plaintext transport.
    /// </summary>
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
