// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Tests;

/// <summary>Checks the identifying parts of a message, such as a name, a number or an option, so that the rest can be reworded.</summary>
internal static class MessageAssert
{
    /// <summary>Asserts that the message contains the fragments in order, as whole words: "n1" does not match "n10".</summary>
    public static void Mentions(string? message, params string[] fragments)
    {
        Assert.NotNull(message);
        Assert.NotEmpty(fragments);
        int position = 0;
        foreach (string fragment in fragments)
        {
            string start = char.IsLetterOrDigit(fragment[0]) ? @"\b" : "";
            string end = char.IsLetterOrDigit(fragment[^1]) ? @"\b" : "";
            Match match = new Regex(start + Regex.Escape(fragment) + end).Match(message, position);
            Assert.True(match.Success, $"Expected \"{fragment}\" at or after position {position} of: {message}");
            position = match.Index + match.Length;
        }
    }

    /// <summary>Asserts that there is exactly one message for each list of fragments, in the same order.</summary>
    public static void EachMentions(IEnumerable<string> messages, params string[][] fragments)
    {
        string[] actual = [.. messages];
        Assert.True(actual.Length == fragments.Length, $"Expected {fragments.Length} messages, but found:\n{string.Join('\n', actual)}");
        for (int i = 0; i < actual.Length; i++)
        {
            Mentions(actual[i], fragments[i]);
        }
    }
}
