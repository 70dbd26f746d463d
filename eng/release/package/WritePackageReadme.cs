// SPDX-License-Identifier: Apache-2.0
using System;
using System.IO;
using System.Text.RegularExpressions;
using Microsoft.Build.Framework;

/// <summary>
/// Generates a package README from the project's README. NuGet displays it without the rest of the repository and renders HTML
/// comments as text, so this task strips comments and converts relative links to URLs. If the repository has no URL, only the link
/// text is kept. Code blocks are left unchanged.
/// </summary>
/// <remarks>MSBuild compiles this file when it creates a package. See Package.targets.</remarks>
public sealed class WritePackageReadme : Microsoft.Build.Utilities.Task
{
    private static readonly Regex Parts = new Regex(
        @"(?<code>^```[\s\S]*?^```)|(?<comment><!--[\s\S]*?-->\s*)|\[(?<text>[^\[\]]+)\]\((?<target>[^()\s]+)\)",
        RegexOptions.Multiline
    );

    /// <summary>Gets or sets the path of the project's README.</summary>
    [Required]
    public string Source { get; set; }

    /// <summary>Gets or sets the output path.</summary>
    [Required]
    public string Destination { get; set; }

    /// <summary>Gets or sets the repository root, with a trailing slash.</summary>
    [Required]
    public string RepositoryRoot { get; set; }

    /// <summary>Gets or sets the repository URL, which can be empty.</summary>
    public string RepositoryUrl { get; set; }

    /// <summary>Gets or sets the commit that links point to. If empty, they point to the latest version.</summary>
    public string Commit { get; set; }

    /// <inheritdoc/>
    public override bool Execute()
    {
        Directory.CreateDirectory(Path.GetDirectoryName(Destination));
        File.WriteAllText(Destination, Parts.Replace(File.ReadAllText(Source), ConvertPart));
        return true;
    }

    private string ConvertPart(Match part)
    {
        if (!part.Groups["target"].Success)
        {
            return part.Groups["code"].Value;
        }

        string target = part.Groups["target"].Value;
        if (target.StartsWith("#", StringComparison.Ordinal) || target.Contains("://"))
        {
            return part.Value;
        }

        string text = part.Groups["text"].Value;
        return string.IsNullOrEmpty(RepositoryUrl) ? text : "[" + text + "](" + GetAddress(target) + ")";
    }

    // GitHub and GitLab both serve files at this URL.
    private string GetAddress(string target)
    {
        string file = Path.GetFullPath(Path.Combine(Path.GetDirectoryName(Source), target)).Substring(RepositoryRoot.Length);
        string repository = Regex.Replace(RepositoryUrl, @"(\.git)?/?$", "");
        return repository + "/blob/" + (string.IsNullOrEmpty(Commit) ? "HEAD" : Commit) + "/" + file.Replace('\\', '/');
    }
}
