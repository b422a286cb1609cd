using System.CommandLine;
using System.Text.Json.Nodes;
using RaftSim.Cli.Api;
using RaftSim.Cli.Output;

namespace RaftSim.Cli.Commands.Acl;

/// <summary><c>raftsim acl policy</c>: writes, reads and deletes policies.</summary>
internal static class PolicyCommands
{
    private const string JobsUnsupported = "policies that are bound to jobs are not supported";

    private static readonly string[] _listProperties = ["CreateIndex", "Description", "JobACL", "ModifyIndex", "Name"];
    private static readonly string[] _jobFields = ["JobID", "Group", "Task"];

    /// <summary>Creates the commands.</summary>
    public static Command Create(Terminal terminal)
    {
        Command apply = new("apply", "Creates a policy from a file, or replaces it.\n\n"
            + "The file has rules in HCL or JSON, such as: operator { policy = \"read\" }\n\n"
            + "Examples:\n"
            + "  raftsim acl policy apply -description \"Can view the web UI\" board board.hcl\n"
            + "  echo 'operator { policy = \"read\" }' | raftsim acl policy apply board -")
        {
            NameArgument(),
            new Argument<string>("file") { Description = "The file with the rules; - for the standard input." },
            ApiOptions.Value("description", "TEXT", "What the policy is for."),
        };
        Command list = new("list", "Lists the policies that the token may read.\n\nExample:\n  raftsim acl policy list")
        {
            AclCall.JsonOption(),
        };
        Command info = new("info", "Prints a policy with its rules.\n\nExample:\n  raftsim acl policy info board")
        {
            NameArgument(), AclCall.JsonOption(),
        };
        Command self = new("self", "Lists the policies of the token in use.\n\nExample:\n  raftsim acl policy self")
        {
            AclCall.JsonOption(),
        };
        Command delete = new("delete", "Deletes a policy.\n\nExample:\n  raftsim acl policy delete board") { NameArgument() };
        return new("policy", "Writes, reads and deletes policies, which define what a token may do.")
        {
            AclCommand.WithAction(
                AclCommand.WithUnsupported(apply, JobsUnsupported, "--job", "--group", "--task"), terminal, ApplyAsync),
            AclCommand.WithAction(list, terminal, ListAsync),
            AclCommand.WithAction(info, terminal, InfoAsync),
            AclCommand.WithAction(self, terminal, SelfAsync),
            AclCommand.WithAction(delete, terminal, DeleteAsync),
        };
    }

    /// <summary>Returns the API path of a policy, after validating its name.</summary>
    public static string PathOf(string name, string errorPrefix) => name switch
    {
        "" => throw UsageException.Verbatim(errorPrefix + "missing policy name"),
        "self" or "." or ".." => throw UsageException.Verbatim($"{errorPrefix}\"{name}\" cannot be the name of a policy"),
        _ => "policy/" + Uri.EscapeDataString(name),
    };

    private static Argument<string> NameArgument() => new("name") { Description = "The name of the policy." };

    private static string GetName(AclCall call) => call.Parsed.GetRequiredValue<string>("name");

    private static async Task ApplyAsync(AclCall call)
    {
        const string ErrorPrefix = "Error writing ACL policy: ";
        if (call.Parsed.GetValue<string?>("--namespace") is { Length: > 0 })
        {
            throw new UsageException($"--namespace: would bind the policy to the jobs of a namespace, and {JobsUnsupported}");
        }

        string name = GetName(call);
        await call.SendAsync(HttpMethod.Put, PathOf(name, ErrorPrefix), ErrorPrefix, new()
        {
            ["Name"] = name,
            ["Description"] = call.Parsed.GetValue<string?>("--description") ?? "",
            ["Rules"] = AclInput.Read(call.Parsed.GetRequiredValue<string>("file"), call.Terminal, "Failed to read file: "),
        });
        call.Terminal.Out.WriteOneLine($"Successfully wrote \"{name}\" ACL policy!");
    }

    private static async Task ListAsync(AclCall call) => AclText.List(
        call, await call.ListAsync("policies", "Error listing ACL policies: "), _listProperties, "No policies found",
        ["Name", "Description"], static policy => [policy["Name"], policy["Description"]]);

    private static async Task InfoAsync(AclCall call)
    {
        const string ErrorPrefix = "Error fetching info on ACL policy: ";
        AclText.Policy(call, await call.ObjectAsync(PathOf(GetName(call), ErrorPrefix), ErrorPrefix));
    }

    private static async Task SelfAsync(AclCall call)
    {
        if (AclText.IsManagement(await call.ObjectAsync("token/self", "Error fetching token: ")))
        {
            call.Terminal.Out.WriteLine("This is a management token. No individual policies are assigned.");
            return;
        }

        AclText.List(
            call, await call.ListAsync("policy/self", "Error fetching WI policies: "), _listProperties, "No policies found.",
            ["Name", "Job ID", "Group Name", "Task Name"],
            static policy => [policy["Name"], .. _jobFields.Select(part => JobCell(policy["JobACL"] as JsonObject, part))]);
    }

    private static string JobCell(JsonObject? job, string part) => job switch
    {
        null => "<unavailable>",
        _ => $"{job[part]}" is { Length: > 0 } text ? text : "<not specified>",
    };

    private static async Task DeleteAsync(AclCall call)
    {
        const string ErrorPrefix = "Error deleting ACL policy: ";
        await call.SendAsync(HttpMethod.Delete, PathOf(GetName(call), ErrorPrefix), ErrorPrefix);
        call.Terminal.Out.WriteOneLine($"Successfully deleted {GetName(call)} policy!");
    }
}
