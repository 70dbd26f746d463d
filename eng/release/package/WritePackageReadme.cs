// SPDX-License-Identifier: Apache-2.0
using System;
using System.IO;
using System.Text.RegularExpressions;
using Microsoft.Build.Framework;

/// <summary>
/// Writes the README of a package from the README of its project. NuGet shows it without the other files of the repository, and shows
/// HTML comments as text. So the task removes comments, and changes links to files of the repository into web addresses. If the
/// repository has no web address, it keeps only the texts of these links. Code blocks do not change.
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

    /// <summary>Gets or sets the path of the new file.</summary>
    [Required]
    public string Destination { get; set; }

    /// <summary>Gets or sets the root directory of the repository, with a slash at the end.</summary>
    [Required]
    public string RepositoryRoot { get; set; }

    /// <summary>Gets or sets the web address of the repository. Can be empty.</summary>
    public string RepositoryUrl { get; set; }

    /// <summary>Gets or sets the commit to which the links lead. If it is empty, they lead to the newest version.</summary>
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

    // GitHub and GitLab show a file at this address.
    private string GetAddress(string target)
    {
        string file = Path.GetFullPath(Path.Combine(Path.GetDirectoryName(Source), target)).Substring(RepositoryRoot.Length);
        string repository = Regex.Replace(RepositoryUrl, @"(\.git)?/?$", "");
        return repository + "/blob/" + (string.IsNullOrEmpty(Commit) ? "HEAD" : Commit) + "/" + file.Replace('\\', '/');
    }
}
