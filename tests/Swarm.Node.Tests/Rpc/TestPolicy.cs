// SPDX-License-Identifier: Apache-2.0
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

/// <summary>Lets the test decide what happens to each transmission. By default, everything is delivered immediately.</summary>
internal sealed class TestPolicy : ILinkPolicy
{
    public Func<string, string, LinkDecision>? Decision { get; set; }

    public LinkDecision Decide(string from, string to, int size) => Decision?.Invoke(from, to) ?? LinkDecision.Deliver();
}
