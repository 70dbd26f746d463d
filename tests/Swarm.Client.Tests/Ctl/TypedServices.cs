// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Parses service flags as swarmctl does.</summary>
internal static class TypedServices
{
    /// <summary>Creates a spec as <c>service create</c> does.</summary>
    public static ServiceSpec Create(string flags) => Create(Words(flags));

    public static ServiceSpec Create(params string[] words)
    {
        var flags = new ServiceFlags();
        ParseResult typed = Typed(flags, create: true, words);
        Assert.Empty(typed.Errors);
        return new ServiceSpecMapper(flags, typed).Create();
    }

    /// <summary>Updates a spec as <c>service update</c> does.</summary>
    public static void Update(ServiceSpec spec, string flags) => Update(spec, Words(flags));

    public static void Update(ServiceSpec spec, string[] words)
    {
        var flags = new ServiceFlags();
        ParseResult typed = Typed(flags, create: false, words);
        Assert.Empty(typed.Errors);
        new ServiceSpecMapper(flags, typed).Apply(spec);
    }

    public static ParseResult Typed(ServiceFlags flags, bool create, string[] words)
    {
        var command = new Command("test");
        foreach (Symbol symbol in create ? flags.ForCreate : flags.ForUpdate)
        {
            command.Options.Add((System.CommandLine.Option)symbol);
        }

        return command.Parse(words);
    }

    public static string[] Words(string text) => text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
