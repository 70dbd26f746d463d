// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Samples.Swarmctl;

/// <summary>The value of <c>--format</c> or <c>--output</c>. Immutable.</summary>
/// <param name="IsJson">True for JSON.</param>
/// <param name="Template">The template. Null for plain text or JSON.</param>
internal sealed record OutputFormat(bool IsJson, Template? Template)
{
    /// <summary>Parses the value of the flag.</summary>
    /// <param name="text">"json", "text", "table" or a template.</param>
    /// <returns>The format.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The text is not a format, or the template is invalid.</exception>
    public static OutputFormat Parse(string text)
    {
        if (text is "json" or "text" or "table")
        {
            return new OutputFormat(text == "json", null);
        }

        Cli.Require(text.Contains("{{", StringComparison.Ordinal), "use json, text, or a template such as '{{.ID}} {{.Name}}'");
        return new OutputFormat(false, Template.Parse(text));
    }
}
